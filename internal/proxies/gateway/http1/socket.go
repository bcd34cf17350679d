package http1

import (
	"net"
	"syscall"
)

// Socket is a TCP connection. It is a *net.TCPConn, except in tests that run in virtual time.
type Socket interface {
	net.Conn
	syscall.Conn

	CloseRead() error
	CloseWrite() error
	SetLinger(seconds int) error
}
