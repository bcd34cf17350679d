package main

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
)

// loopback is the only address that the server's internal services listen on.
const loopback = "127.0.0.1"

// The range from which reservePorts selects ports. It is below the kernel's ephemeral range, so that no
// outgoing connection takes a port between its selection and its use.
const (
	firstFree = 20000
	lastFree  = 32000
)

// reservePorts finds n free loopback ports. Each stays reserved until this process exits, so servers that start
// at the same time get different ports.
func reservePorts(n int) ([]int, error) {
	var ports []int
	for port := firstFree; port < lastFree && len(ports) < n; port++ {
		mark, err := markPort(port)
		if err != nil {
			return nil, err
		}
		if mark < 0 {
			continue
		}
		if checkFree(loopback, port) != nil {
			_ = syscall.Close(mark)
			continue
		}
		ports = append(ports, port)
	}
	if len(ports) < n {
		return nil, fmt.Errorf("find %d free ports between %d and %d: only %d are free", n, firstFree, lastFree, len(ports))
	}
	return ports, nil
}

// markPort reserves a port and returns the descriptor that holds the lock, or -1 if the port is already
// reserved. The lock is an abstract unix socket, which leaves no file and is released when its process exits.
// internal/pkg/ports uses the same lock.
//
// markPort uses a raw descriptor and not a net.Listener, because the garbage collector would close an unreferenced
// listener and so release the lock.
func markPort(port int) (int, error) {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("reserve port %d: %w", port, err)
	}
	err = syscall.Bind(fd, &syscall.SockaddrUnix{Name: "@fairlead-port-" + strconv.Itoa(port)})
	if err == nil {
		return fd, nil
	}
	_ = syscall.Close(fd)
	if errors.Is(err, syscall.EADDRINUSE) {
		return -1, nil
	}
	return -1, fmt.Errorf("reserve port %d: %w", port, err)
}

// checkPorts returns an error if the server's port or the UI's port is in use. Without this check, the server
// would panic.
func checkPorts(o options) error {
	err := flagged("--port", checkFree(o.IP, o.Port))
	if o.Headless {
		return err
	}
	return errors.Join(err, flagged("--ui-port", checkFree(o.UIIP, o.UIPort)))
}

func flagged(flag string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: choose another one with %s", err, flag)
}

func checkFree(ip string, port int) error {
	address := net.JoinHostPort(ip, strconv.Itoa(port))
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("address %s is taken by another process", address)
	}
	if err != nil {
		return fmt.Errorf("listen on %s: %w", address, err)
	}
	return l.Close()
}
