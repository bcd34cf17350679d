//go:build verify

package e2e

import (
	"io"
	"net"
	"sync"
	"testing"
)

// relay forwards TCP connections to a target. Its cut method closes the listener and all connections, to
// simulate an outage.
type relay struct {
	net.Listener
	mu     sync.Mutex
	closed bool
	conns  []net.Conn
}

func newRelay(t *testing.T, address, target string) *relay {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{Listener: l}
	var passing sync.WaitGroup
	passing.Go(func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", target)
			if err != nil {
				_ = from.Close()
				continue
			}
			r.mu.Lock()
			r.conns = append(r.conns, from, to)
			closed := r.closed
			r.mu.Unlock()
			if closed { // accepted just before the cut
				r.cut()
			}
			passing.Go(func() { _, _ = io.Copy(to, from) }) // until one of them is closed
			passing.Go(func() { _, _ = io.Copy(from, to) })
		}
	})
	t.Cleanup(func() { r.cut(); passing.Wait() })
	return r
}

func (r *relay) cut() {
	_ = r.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, c := range r.conns {
		_ = c.Close()
	}
}
