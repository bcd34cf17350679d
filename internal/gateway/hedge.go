package gateway

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/pkg/traffic"
)

// A hung proxy and a slow target look the same. So an attempt that takes too long continues, while the gateway
// also tries another proxy (hedging).

const (
	// racePoll is how often a race checks whether its connection is still needed.
	racePoll = 250 * time.Millisecond
	// A request waits twice as long as its host's slowest response within slowFor, but at most maxHedgeFactor
	// times Options.HedgeAfter. A slow site would otherwise get every request twice.
	maxHedgeFactor = 5
	slowFor        = 10 * time.Minute
	maxSlowHosts   = 1 << 13
)

// connector opens the upstream connections of a request or tunnel.
type connector interface {
	// connect sets r.conn. Calls for different attempts run concurrently, and must return once ctx is canceled.
	connect(ctx context.Context, r *response) error
	// connectFailed records the failure of an attempt, and reports whether another proxy could help.
	connectFailed(ctx context.Context, r *response, err error) (retry bool)
	// finish frees an attempt's connection and slot.
	finish(r *response)
	// obsolete reports whether the connection is no longer needed.
	obsolete() bool
}

// race is a set of attempts that connect in parallel. The first to succeed wins.
type race struct {
	*failover
	connector connector
	// running is in the order of the attempts' start.
	running []*response
	results chan connected
}

type connected struct {
	attempt *response
	err     error
}

// connectFirst connects the attempt `first`, and adds an attempt through another proxy whenever Options.HedgeAfter
// passes. It returns the attempt that connected first, or nil, and finishes all others.
func (f *failover) connectFirst(ctx context.Context, c connector, first *response) *response {
	r := &race{failover: f, connector: c, running: []*response{first}, results: make(chan connected)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Most attempts end within racePoll, and need no other goroutine.
	winner := make(chan *response)
	slow := time.AfterFunc(racePoll, func() { winner <- r.supervise(ctx, cancel) })
	result := connected{first, c.connect(ctx, first)}
	switch {
	case !slow.Stop():
		r.results <- result
		return <-winner
	case result.err != nil:
		r.lose(ctx, result)
		return nil
	}
	return r.win(first)
}

// supervise takes over a race whose first attempt has run for racePoll.
func (r *race) supervise(ctx context.Context, cancel context.CancelFunc) *response {
	defer r.stop(cancel)
	poll := time.NewTicker(racePoll)
	defer poll.Stop()
	for hedgeAt := time.Now().Add(r.options.HedgeAfter - racePoll); len(r.running) > 0; {
		select {
		case result := <-r.results:
			if result.err == nil {
				return r.win(result.attempt)
			}
			if !r.lose(ctx, result) {
				return nil
			}
			hedgeAt = time.Time{}
		case now := <-poll.C:
			if r.connector.obsolete() {
				return nil
			}
			if now.After(hedgeAt) {
				r.hedge(ctx)
				hedgeAt = now.Add(r.options.HedgeAfter)
			}
		}
	}
	return nil
}

func (r *race) start(ctx context.Context, a *response) {
	r.running = append(r.running, a)
	c, results := r.connector, r.results
	go func() { results <- connected{a, c.connect(ctx, a)} }()
}

// hedge starts another attempt, if one is allowed and a proxy is free.
func (r *race) hedge(ctx context.Context) {
	if r.attempts >= maxAttempts {
		return
	}
	for _, slow := range r.running {
		if !slices.Contains(r.tried, slow.Proxy.UID) {
			r.markTried(slow.attempt, client.MovedUnhealthy)
		}
	}
	if a, err := r.next(ctx, true); err == nil {
		r.start(ctx, &response{attempt: a, usage: usage{started: time.Now()}})
	}
}

// win makes suspects of the attempts that the winner overtook.
func (r *race) win(winner *response) *response {
	i := slices.Index(r.running, winner)
	for _, hung := range r.running[:i] {
		r.suspects, hung.result = append(r.suspects, hung.Slot), traffic.Failed
	}
	r.running, r.latest = slices.Delete(r.running, i, i+1), winner.attempt
	return winner
}

func (r *race) lose(ctx context.Context, result connected) (retry bool) {
	r.running = slices.DeleteFunc(r.running, func(a *response) bool { return a == result.attempt })
	defer r.connector.finish(result.attempt)
	return r.connector.connectFailed(ctx, result.attempt, result.err)
}

func (r *race) stop(cancel context.CancelFunc) {
	cancel()
	for range r.running {
		r.connector.finish((<-r.results).attempt)
	}
}

// slowHosts remembers the hosts that took long to respond. It is safe for concurrent use.
type slowHosts struct {
	mu      sync.Mutex
	slowest recent.Map[string, slowResponse]
}

type slowResponse struct {
	latency time.Duration
	at      time.Time
}

// recordLatency records how long the target took to respond.
func (f *failover) recordLatency(latency time.Duration) {
	if latency < f.options.HedgeAfter/2 {
		return
	}
	f.slow.mu.Lock()
	defer f.slow.mu.Unlock()
	if before, _ := f.slow.slowest.Get(f.target.host); latency > before.latency || time.Since(before.at) > slowFor {
		f.slow.slowest.Set(f.target.host, slowResponse{latency, time.Now()})
	}
}

// overdueAfter returns how long the target may take to respond before the proxy is suspected of hanging.
func (f *failover) overdueAfter() time.Duration {
	f.slow.mu.Lock()
	defer f.slow.mu.Unlock()
	least := f.options.HedgeAfter
	if slowest, _ := f.slow.slowest.Get(f.target.host); time.Since(slowest.at) <= slowFor {
		return max(least, min(2*slowest.latency, maxHedgeFactor*least, f.options.IdleTimeout/3))
	}
	return least
}
