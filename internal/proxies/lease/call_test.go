package lease_test

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// call is an Acquire running in the background.
type call struct {
	w      *fixture
	cancel context.CancelFunc
	done   chan struct{}
	grant  lease.Grant
	err    error
}

// wait starts a request that must wait, and returns once it is queued.
func (w *fixture) wait(edit ...func(*lease.Request)) *call {
	w.t.Helper()
	_, before := w.Totals()
	c := w.start(append([]func(*lease.Request){waiting(time.Minute)}, edit...)...)
	eventually.Until(w.t, "the request waits", func() bool {
		select {
		case <-c.done:
			w.t.Fatalf("the request was not queued: granted %v, error %v", proxyNames(c.grant), c.err)
		default:
		}
		_, now := w.Totals()
		return now == before+1
	})
	return c
}

func (w *fixture) start(edit ...func(*lease.Request)) *call {
	ctx, cancel := context.WithCancel(w.t.Context())
	c := &call{w: w, cancel: cancel, done: make(chan struct{})}
	e, req := w.Engine, request(edit...)
	go func() {
		defer close(c.done)
		defer cancel()
		c.grant, c.err = e.Acquire(ctx, req)
	}()
	return c
}

func (c *call) awaitResult() {
	c.w.t.Helper()
	eventually.Until(c.w.t, "the request has its answer", func() bool {
		select {
		case <-c.done:
			return true
		default:
			return false
		}
	})
}

// granted waits for the grant, and fails the test if the request is refused.
func (c *call) granted() lease.Grant {
	c.w.t.Helper()
	c.awaitResult()
	if c.err != nil {
		c.w.t.Fatalf("the waiting request was refused: %v", c.err)
	}
	return c.grant
}

func (c *call) refused(want error) {
	c.w.t.Helper()
	c.awaitResult()
	if !errors.Is(c.err, want) {
		c.w.t.Fatalf("granted %v, error %v; want %v", proxyNames(c.grant), c.err, want)
	}
}

// assertWaiting fails the test if the request has already returned.
func (c *call) assertWaiting() {
	c.w.t.Helper()
	select {
	case <-c.done:
		c.w.t.Fatalf("the request has returned: granted %v, error %v", proxyNames(c.grant), c.err)
	default:
	}
}
