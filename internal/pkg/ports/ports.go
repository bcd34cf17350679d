// Package ports checks and finds TCP addresses to listen on, and names the process that holds one.
package ports

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// TakenError reports that an address is already in use.
type TakenError struct {
	// Address is the requested address.
	Address string
	// Flag is the flag that selects a different address.
	Flag string
	// Holder is the listening process, or nil if it cannot be identified.
	Holder *Holder
}

// Error names the address, the listening process and the flag to change.
func (e *TakenError) Error() string {
	who := "by an unknown process"
	if e.Holder != nil {
		who = fmt.Sprintf("by process %d (%s)", e.Holder.PID, e.Holder.Command)
	}
	return fmt.Sprintf("address %s is in use %s: stop it, or choose another port with %s", e.Address, who, e.Flag)
}

// A killed process disappears from /proc shortly before the kernel closes its sockets, so Check retries while
// it cannot identify the holder.
const (
	holderAttempts   = 25
	holderRetryDelay = 200 * time.Millisecond
)

// Check verifies that address can be listened on, and returns a *TakenError if it is in use. `flag` is the
// command-line flag that changes the address, and appears in the error message.
func Check(address, flag string) error {
	var taken *TakenError
	for range holderAttempts {
		err := check(address, flag)
		if !errors.As(err, &taken) || taken.Holder != nil {
			return err
		}
		time.Sleep(holderRetryDelay)
	}
	return taken
}

func check(address, flag string) error {
	l, err := net.Listen("tcp", address)
	switch {
	case err == nil:
		return l.Close()
	case !errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("cannot listen on %s (%s): %w", address, flag, err)
	}
	who, err := findHolder(address)
	if err != nil {
		return errors.Join(&TakenError{Address: address, Flag: flag}, err)
	}
	return &TakenError{Address: address, Flag: flag, Holder: who}
}

// findHolder returns the process that listens on address, whose host may be a name or empty.
func findHolder(address string) (*Holder, error) {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("find the process listening on %q: %w", address, err)
	}
	if a.IP == nil {
		a.IP = net.IPv6unspecified
	}

	return FindHolder(a.AddrPort().String())
}

// Reserve picks ports from this range. It lies below the kernel's ephemeral ports, so that an outgoing
// connection cannot take a port between its reservation and its use.
const (
	portRangeStart = 20000
	portRangeEnd   = 32000
)

// Reservation holds ports that no other Reserve call on this machine returns.
type Reservation struct {
	// Ports were free when they were reserved.
	Ports []int
	// locks holds one socket per port; see lockPort. They are raw file descriptors because the garbage
	// collector would close an unreferenced net.Listener, and so end the reservation.
	locks []int
}

// Reserve finds n free ports on 127.0.0.1. No other Reserve call on the machine returns them until Release is
// called or this process exits.
func Reserve(n int) (*Reservation, error) {
	r := &Reservation{}
	for port := portRangeStart; port < portRangeEnd && len(r.Ports) < n; port++ {
		fd, err := lockPort(port)
		if err != nil {
			r.Release()
			return nil, err
		}
		if fd < 0 {
			continue
		}
		if !bindable(port) {
			_ = unix.Close(fd)
			continue
		}
		r.Ports = append(r.Ports, port)
		r.locks = append(r.locks, fd)
	}
	if len(r.Ports) < n {
		r.Release()
		return nil, fmt.Errorf("find %d free ports between %d and %d: only %d are free", n, portRangeStart, portRangeEnd, len(r.Ports))
	}
	return r, nil
}

// bindable reports whether a server could listen on a loopback port. It holds ForkLock, because a child forked
// meanwhile would inherit the test socket and keep the port busy.
func bindable(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(fd) }()
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) == nil &&
		unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) == nil
}

// Release makes the ports available to other Reserve calls.
func (r *Reservation) Release() {
	for _, fd := range r.locks {
		_ = unix.Close(fd)
	}
	r.locks = nil
}

// lockPort returns a descriptor that reserves a port, or -1 if the port is already reserved. The lock is an
// abstract unix socket, which is released when its process exits and leaves no file.
func lockPort(port int) (int, error) {
	// Block forks, so that no child inherits the socket before CloseOnExec marks it. SOCK_CLOEXEC would make
	// ForkLock unnecessary, but is not portable.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return -1, fmt.Errorf("reserve port %d: %w", port, err)
	}
	unix.CloseOnExec(fd)
	err = unix.Bind(fd, &unix.SockaddrUnix{Name: "@fairlead-port-" + strconv.Itoa(port)})
	if err == nil {
		return fd, nil
	}
	_ = unix.Close(fd)
	if errors.Is(err, unix.EADDRINUSE) {
		return -1, nil
	}
	return -1, fmt.Errorf("reserve port %d: %w", port, err)
}
