package capture

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"strconv"

	"golang.org/x/sys/unix"
)

var (
	processField = regexp.MustCompile(`(?m)^Tgid:\s+(\d+)`)
	flagsField   = regexp.MustCompile(`(?m)^flags:\s+(\d+)`)
)

// addition is struct seccomp_notif_addfd.
type addition struct {
	id                          uint64
	flags, source, target, mode uint32
}

// redirect connects the caller's socket to the listener, and returns the result for its call.
func (c *Capture) redirect(listener uintptr, n *notification, call Call) (unix.Errno, error) {
	// The caller waits meanwhile, and its status is slow to read. Signal 0 sends nothing, and shows that the thread is its
	// process's first, and so has the process's number.
	if unix.Tgkill(call.PID, call.PID, 0) != nil {
		call.PID = numberIn(n.path("status"), processField, 10)
	}

	socket, err := copySocket(call.PID, n.descriptor())
	if err != nil {
		// Some programs repeat the call until it succeeds.
		descriptor := n.path(fmt.Sprint("fd/", n.descriptor()))
		name, _ := os.Readlink(descriptor)

		if replaced, _ := c.replacements.Get(name); replaced {
			return 0, nil
		}

		socket, err = replaceSocket(listener, n)

		if name, _ = os.Readlink(descriptor); err == nil && name != "" {
			c.replacements.Set(name, true)
		}
	}

	if err != nil {
		return 0, err
	}

	defer func() { _ = unix.Close(socket) }()

	// The thread may have died, and its number may be another process's by now.
	if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_ID_VALID, &n.id); errors.Is(err, unix.ENOENT) {
		return unix.EINTR, nil
	}

	port := int(c.Listener.Port())

	var to unix.Sockaddr = &unix.SockaddrInet4{Addr: c.Listener.Addr().As4(), Port: port}

	if family, _ := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_DOMAIN); family == unix.AF_INET6 {
		_ = unix.SetsockoptInt(socket, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0)
		to = &unix.SockaddrInet6{Addr: c.Listener.Addr().As16(), Port: port}
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	_, notConnected := unix.Getpeername(socket)
	errno, _ := errors.AsType[unix.Errno](unix.Connect(socket, to))

	switch {
	case notConnected == nil || errno == unix.EALREADY:
	case errno == 0 || errno == unix.EINPROGRESS:
		c.origins[localAddress(socket)] = call
	default:
		return 0, errno
	}

	return errno, nil
}

// copySocket returns a descriptor for a socket of another process.
func copySocket(pid, descriptor int) (int, error) {
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return 0, err
	}

	defer func() { _ = unix.Close(process) }()

	return unix.PidfdGetfd(process, descriptor, 0)
}

// replaceSocket puts a new socket in the place of the caller's, and returns a descriptor for it. That works under
// Docker's default profile, which forbids copySocket, but loses the socket's options.
func replaceSocket(listener uintptr, n *notification) (int, error) {
	if isPolled(n) {
		return 0, errors.New("its socket cannot be redirected without pidfd_getfd; in Docker, pass --cap-add SYS_PTRACE")
	}

	family := unix.AF_INET

	if n.args[2] == unix.SizeofSockaddrInet6 {
		family = unix.AF_INET6
	}

	flags := numberIn(n.path(fmt.Sprint("fdinfo/", n.descriptor())), flagsField, 8)

	socket, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|flags&unix.O_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}

	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)

	// #nosec G115 -- descriptors and flags
	add := addition{id: n.id, flags: unix.SECCOMP_ADDFD_FLAG_SETFD, source: uint32(socket), target: uint32(n.descriptor()), mode: uint32(flags & unix.O_CLOEXEC)}
	if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_ADDFD, &add); err != nil {
		return 0, errors.Join(fmt.Errorf("replace its socket, which requires Linux 5.9: %w; pass --no-capture, or in Docker --cap-add SYS_PTRACE", err), unix.Close(socket))
	}

	return socket, nil
}

// isPolled reports whether the caller has already added its socket to an epoll set. It would get no events for another.
func isPolled(n *notification) bool {
	entry := regexp.MustCompile(fmt.Sprintf(`(?m)^tfd:\s+(%d)\s`, n.descriptor()))
	descriptors, _ := os.ReadDir(n.path("fd"))

	for _, d := range descriptors {
		kind, _ := os.Readlink(n.path("fd/" + d.Name()))
		if kind == "anon_inode:[eventpoll]" && numberIn(n.path("fdinfo/"+d.Name()), entry, 10) != 0 {
			return true
		}
	}

	return false
}

// numberIn returns the number that a pattern's group matches in a file, or 0.
func numberIn(file string, pattern *regexp.Regexp, base int) int {
	text, _ := os.ReadFile(file) // #nosec G304 -- a file in /proc

	match := pattern.FindSubmatch(text)
	if match == nil {
		return 0
	}

	number, _ := strconv.ParseInt(string(match[1]), base, 32)

	return int(number)
}

func localAddress(socket int) (address netip.AddrPort) {
	switch name, _ := unix.Getsockname(socket); name := name.(type) {
	case *unix.SockaddrInet4:
		address = netip.AddrPortFrom(netip.AddrFrom4(name.Addr), uint16(name.Port)) // #nosec G115 -- a port
	case *unix.SockaddrInet6:
		address = netip.AddrPortFrom(netip.AddrFrom16(name.Addr).Unmap(), uint16(name.Port)) // #nosec G115 -- a port
	}

	return address
}
