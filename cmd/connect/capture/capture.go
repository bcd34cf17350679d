// Package capture redirects the connections of a command and its children to a listener of this process, without root.
//
// On Linux, a seccomp filter reports each connect call, and each datagram that names its destination. The calling thread
// waits while a Policy decides. If this process dies, those calls fail, so nothing bypasses the policy by accident. The
// filter is not a sandbox: a hostile program can change an address after it has been checked.
package capture

import (
	"errors"
	"net/netip"
	"os/exec"
	"sync"

	"example.com/fairlead/internal/pkg/recent"
)

// ErrUnavailable means that the command was not started, because its connections cannot be seen on this system.
var ErrUnavailable = errors.New("cannot capture connections")

// Call is a program's attempt to reach an address.
type Call struct {
	PID int
	// To is invalid if the program's memory cannot be read.
	To  netip.AddrPort
	UDP bool
	// Sends is false for connect.
	Sends bool
	// Payload is the start of a datagram, if the call sends one with sendto.
	Payload []byte
}

// Action is the decision on a Call.
type Action int

const (
	// Allow lets the call proceed.
	Allow Action = iota
	// Refuse fails the call with EACCES.
	Refuse
	// Redirect connects the TCP socket to the listener instead.
	Redirect
)

// Policy decides on calls, one at a time. The calling thread waits for its methods.
type Policy interface {
	Decide(Call) Action
	// Failed reports a call that was refused because it could not be read or redirected.
	Failed(Call, error)
}

// Capture watches one command. Set the exported fields before Start.
type Capture struct {
	// Listener is an IPv4 loopback address.
	Listener netip.AddrPort
	Policy   Policy
	// Successor is optional. Stop starts it if processes may remain, and it must call Resume.
	Successor *exec.Cmd

	// replacements holds the names of the latest sockets that took the place of a program's.
	replacements recent.Map[string, bool]
	// stop is set by Start.
	stop func(await func() bool) (orphans bool)

	// mu is held from a redirect until its entry in origins exists, because the listener can accept it in between.
	mu      sync.Mutex
	origins map[netip.AddrPort]Call
}

// Origin returns the call that was redirected to an accepted connection with the given peer, once. ok is false for
// every other connection.
func (c *Capture) Origin(peer netip.AddrPort) (call Call, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	call, ok = c.origins[peer]
	delete(c.origins, peer)

	return call, ok
}

// Stop ends the capture after the command has exited. It waits for the processes that the command left behind while await
// returns true, and reports whether any remain. Without a Successor, those can no longer open connections.
func (c *Capture) Stop(await func() bool) (orphans bool) {
	return c.stop != nil && c.stop(await)
}
