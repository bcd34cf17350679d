package ports

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/prometheus/procfs"

	"example.com/fairlead/internal/pkg/text"
)

// This file finds the process that listens on a TCP address.

// stateListen is TCP_LISTEN in /proc/net/tcp.
const stateListen = 0x0a

// Holder is a process that listens on an address.
type Holder struct {
	PID     int
	Command string
}

// FindHolder returns the process that listens on an address, or nil if none is visible. A process of another user or
// PID namespace is not visible.
func FindHolder(address string) (*Holder, error) {
	want, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, fmt.Errorf("find the listener on %q: %w", address, err)
	}

	sockets, err := Sockets()
	if err != nil {
		return nil, err
	}

	var links []string

	ip := net.IP(want.Addr().AsSlice())

	for _, s := range sockets {
		overlaps := s.LocalAddr.Equal(ip) || s.LocalAddr.IsUnspecified() || ip.IsUnspecified()
		if s.St == stateListen && s.LocalPort == uint64(want.Port()) && overlaps {
			links = append(links, fmt.Sprintf("socket:[%d]", s.Inode))
		}
	}

	if len(links) == 0 {
		return nil, nil
	}

	return ownerOf(links)
}

// Sockets lists the TCP sockets in the network namespace of the calling thread. There are none on a system without /proc.
func Sockets() (procfs.NetTCP, error) {
	var v4, v6 procfs.NetTCP

	// /proc/net describes the main thread, which may be in a different network namespace.
	proc, err := procfs.NewFS("/proc/thread-self")
	if err == nil {
		v4, err = proc.NetTCP() //nolint:staticcheck // its replacement needs sock_diag, which gVisor and some kernels lack
	}

	if err == nil {
		v6, err = proc.NetTCP6() //nolint:staticcheck // as above
	}

	// Without IPv6, its table is missing.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list TCP sockets: %w", err)
	}

	return append(v4, v6...), nil
}

// ownerOf finds a process that has a descriptor with one of the links.
func ownerOf(links []string) (*Holder, error) {
	const longestCommand = 120

	processes, err := procfs.AllProcs()
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}

	for _, p := range processes {
		open, _ := p.FileDescriptorTargets() // it may have exited, or belong to another user
		if slices.ContainsFunc(open, func(link string) bool { return slices.Contains(links, link) }) {
			args, _ := p.CmdLine() // the PID is useful without it

			return &Holder{PID: p.PID, Command: text.Head(strings.Join(args, " "), longestCommand, "…")}, nil
		}
	}

	return nil, nil
}
