//go:build !linux || !(amd64 || arm64)

package http1

import "net"

// Direct returns c. On Linux, it returns a faster connection.
func Direct(c *net.TCPConn) net.Conn { return c }

// Cork does nothing on this platform.
func Cork(*net.TCPConn) {}

// Pending finds nothing on this platform.
func Pending(*net.TCPConn, []byte) (n int, closed bool) { return 0, false }
