//go:build linux && (amd64 || arm64)

package http1

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// Direct returns c with faster Read and Write methods. One goroutine may read while another writes.
//
// A call on a non-blocking socket returns promptly, but often too late for the Go scheduler, which then hands the
// processor to another thread. Raw system calls avoid those handoffs. In BenchmarkGateway/requests on 2 cores, the
// gateway serves 10 to 13 % more requests a second with them, and takes 6 to 13 % less CPU time for each.
func Direct(c Socket) net.Conn {
	raw, err := c.SyscallConn()
	if err != nil {
		return c
	}
	s := &socket{Socket: c, raw: raw, in: transfer{call: syscall.SYS_RECVFROM}, out: transfer{call: syscall.SYS_SENDTO}}
	s.in.step, s.out.step = s.in.try, s.out.try
	return s
}

type socket struct {
	Socket
	raw     syscall.RawConn
	in, out transfer
}

// transfer holds the arguments and results of one direction's current system call.
type transfer struct {
	call  uintptr
	data  []byte
	n     int
	errno syscall.Errno
	// step is the method try, bound once so that a call allocates nothing.
	step func(fd uintptr) bool
}

func (s *socket) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	s.in.data = p
	err := s.raw.Read(s.in.step)
	s.in.data = nil
	switch {
	case err != nil:
		return 0, err
	case s.in.errno != 0:
		return 0, os.NewSyscallError("read", s.in.errno)
	case s.in.n == 0:
		return 0, io.EOF
	}
	return s.in.n, nil
}

func (s *socket) Write(p []byte) (n int, err error) {
	for n < len(p) {
		s.out.data = p[n:]
		err := s.raw.Write(s.out.step)
		s.out.data = nil
		if err != nil {
			return n, err
		}
		if s.out.errno != 0 {
			return n, os.NewSyscallError("write", s.out.errno)
		}
		n += s.out.n
	}
	return n, nil
}

// try makes the system call, and reports false if the socket is not ready.
func (t *transfer) try(fd uintptr) (done bool) {
	n, _, errno := syscall.RawSyscall6(t.call, fd, uintptr(unsafe.Pointer(&t.data[0])), uintptr(len(t.data)), syscall.MSG_NOSIGNAL, 0, 0) // #nosec G103 G115 -- the buffer of the call
	t.n, t.errno = int(n), errno                                                                                                          // #nosec G115 -- at most len(t.data)
	return errno != syscall.EAGAIN
}

// Cork makes the kernel send the last bytes that are written to c in one segment with a following CloseWrite, so that
// the peer cannot see those bytes without the close. Package net cannot set this option.
func Cork(c Socket) {
	if raw, err := c.SyscallConn(); err == nil {
		// Without the option, the close merely follows a moment later.
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_CORK, 1) }) // #nosec G115 -- a descriptor
	}
}

// Pending copies the bytes that wait to be read from c into p, without consuming them or blocking. closed is true if
// there are none, and the peer has closed the connection. Package net can neither peek nor read without waiting.
func Pending(c Socket, p []byte) (n int, closed bool) {
	raw, err := c.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { n, _, err = syscall.Recvfrom(int(fd), p, syscall.MSG_PEEK|syscall.MSG_DONTWAIT) }) // #nosec G115 -- a descriptor
	}
	return max(n, 0), n <= 0 && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR)
}
