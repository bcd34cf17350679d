package tunnel

import (
	"context"
	"sync"
)

// Group tracks open tunnels, which http.Server.Shutdown does not. The zero value is ready to use.
type Group struct {
	mu     sync.Mutex
	open   map[*Tunnel]struct{}
	closed bool
	wg     sync.WaitGroup
}

// Go relays t in the background and then calls done. The handler can return meanwhile, which frees the HTTP
// server's buffers. Once Shutdown has been called, Go closes t and calls done immediately.
func (g *Group) Go(t *Tunnel, done func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		t.Close()
		done()
		return
	}
	if g.open == nil {
		g.open = map[*Tunnel]struct{}{}
	}
	g.open[t] = struct{}{}
	g.wg.Go(func() {
		t.Run()
		done()
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.open, t)
	})
}

// Shutdown waits for the tunnels until ctx is done, and then closes the rest.
func (g *Group) Shutdown(ctx context.Context) {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	defer context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for t := range g.open {
			t.Close()
		}
	})()
	g.wg.Wait()
}
