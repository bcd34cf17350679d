package ports

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// This file finds the process that listens on a TCP address.

// stateListen is TCP_LISTEN in /proc/net/tcp.
const stateListen = "0A"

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
	want = netip.AddrPortFrom(want.Addr().Unmap(), want.Port())
	inodes := map[string]bool{}
	// Use /proc/thread-self, because /proc/net describes the main thread, which may be in a different network
	// namespace than the calling thread.
	for _, table := range []string{"/proc/thread-self/net/tcp", "/proc/thread-self/net/tcp6"} {
		if err := collectListeners(table, want, inodes); err != nil {
			return nil, err
		}
	}
	if len(inodes) == 0 {
		return nil, nil
	}
	return ownerOf(inodes)
}

// collectListeners adds to inodes the listening sockets in table that conflict with want. A socket conflicts if
// the ports are equal, and the addresses are equal or either one is a wildcard.
func collectListeners(table string, want netip.AddrPort, inodes map[string]bool) error {
	f, err := os.Open(table) // #nosec G304 -- one of two constant paths
	if os.IsNotExist(err) {
		return nil // IPv6 is disabled.
	}
	if err != nil {
		return fmt.Errorf("read listening sockets: %w", err)
	}
	defer func() { _ = f.Close() }()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 10 || fields[3] != stateListen {
			continue
		}
		local, err := parseHexAddrPort(fields[1])
		if err != nil {
			return fmt.Errorf("read listening sockets of %s: %w", table, err)
		}
		if local.Port() == want.Port() && (local.Addr() == want.Addr() || local.Addr().IsUnspecified() || want.Addr().IsUnspecified()) {
			inodes[fields[9]] = true
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("read listening sockets of %s: %w", table, err)
	}
	return nil
}

// parseHexAddrPort parses the format of /proc/net/tcp: 32-bit words in host byte order (little endian wherever
// Fairlead runs), then the port.
func parseHexAddrPort(s string) (netip.AddrPort, error) {
	host, port, found := strings.Cut(s, ":")
	raw, err := hex.DecodeString(host)
	if err != nil || !found || len(raw)%4 != 0 {
		return netip.AddrPort{}, fmt.Errorf("%q is not a socket address", s)
	}
	for word := range slices.Chunk(raw, 4) {
		slices.Reverse(word)
	}
	addr, ok := netip.AddrFromSlice(raw)
	n, err := strconv.ParseUint(port, 16, 16)
	if !ok || err != nil {
		return netip.AddrPort{}, fmt.Errorf("%q is not a socket address", s)
	}
	return netip.AddrPortFrom(addr.Unmap(), uint16(n)), nil
}

// ownerOf finds a process that has one of the sockets open. It skips processes that exit meanwhile or cannot be
// inspected.
func ownerOf(inodes map[string]bool) (*Holder, error) {
	links, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return nil, fmt.Errorf("list open files: %w", err)
	}
	for _, link := range links {
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		inode, isSocket := strings.CutPrefix(target, "socket:[")
		if !isSocket || !inodes[strings.TrimSuffix(inode, "]")] {
			continue
		}
		pid, err := strconv.Atoi(strings.Split(link, "/")[2])
		if err != nil {
			continue
		}
		return &Holder{PID: pid, Command: commandOf(pid)}, nil
	}
	return nil, nil
}

// commandOf returns the command line of a process, truncated to a readable length.
func commandOf(pid int) string {
	const longest = 120
	data, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	if err != nil {
		return "command unknown"
	}
	line := strings.TrimSpace(strings.ReplaceAll(string(data), "\x00", " "))
	if len(line) > longest {
		line = line[:longest] + "…"
	}
	return line
}
