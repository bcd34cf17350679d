// Package leader runs a lease engine while this process is the leader. It becomes the only writer of the lease
// journal, opens an engine on that journal, passes the proxies to the engine, and starts over if the engine stops.
package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	// minBackoff and maxBackoff bound the delay between attempts to become the leader.
	minBackoff = 100 * time.Millisecond
	maxBackoff = 2 * time.Second
)

// ErrLoading means that this process has won the election, and has not opened its engine yet.
var ErrLoading = errors.New("loading leases")

// NotLeadingError means that this process is not the leader.
type NotLeadingError struct {
	// URL is the leader's URL, or empty if no leader is known.
	URL string
}

func (e *NotLeadingError) Error() string {
	if e.URL == "" {
		return "no API replica is the leader"
	}
	return "the leader is at " + e.URL
}

// Options configures a Elector. Place and Log are required.
type Options struct {
	// Place stores the journal and elects the leader.
	Place lease.Place
	// Engine configures each engine that the Elector opens.
	Engine lease.Options
	// Notify signals a proxy's workflow that the proxy has reached its ban limit or has finished draining. It may
	// be nil.
	Notify func(context.Context, lease.Notice) error
	Log    *slog.Logger
}

// Elector runs a lease engine while this process is the leader. It is safe for concurrent use.
type Elector struct {
	Options

	// current is read by every request, without locking.
	current atomic.Pointer[state]
	opened  chan struct{}
	// stopping is closed as soon as the context of Run is done.
	stopping chan struct{}

	// mu guards the fields below and keeps updates to the engine in order.
	mu      sync.Mutex
	engine  *lease.Engine // nil unless an engine is open
	fleet   map[string]lease.Candidate
	synced  bool
	budgets []lease.Budget
}

// state is the Elector's status as requests see it.
type state struct {
	engine *lease.Engine
	// why is the reason that there is no engine.
	why error
	// leads is true while this process has won the election but is still loading its engine. It is also true after
	// Run has returned. In both cases, Elector.Engine returns lease.ErrUnavailable instead of directing requests to
	// another leader.
	leads bool
}

// New returns a Elector. Call Run to start it.
func New(o Options) *Elector {
	d := &Elector{Options: o, opened: make(chan struct{}), stopping: make(chan struct{}), fleet: map[string]lease.Candidate{}}
	d.current.Store(&state{})
	return d
}

// Engine returns the open engine. If there is none, the error is a *NotLeadingError, or wraps
// lease.ErrUnavailable with the cause.
func (d *Elector) Engine() (*lease.Engine, error) {
	s := d.current.Load()
	if s.engine != nil {
		return s.engine, nil
	}
	if !s.leads {
		if url := d.Place.Leader(); url != "" {
			return nil, &NotLeadingError{URL: url}
		}
	}
	if s.why != nil {
		return nil, fmt.Errorf("%w: %w", lease.ErrUnavailable, s.why)
	}
	return nil, &NotLeadingError{}
}

// Opened is closed once the first engine is open.
func (d *Elector) Opened() <-chan struct{} { return d.opened }

// Put adds or updates a proxy.
func (d *Elector) Put(c lease.Candidate) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fleet[c.UID] = c
	if d.engine != nil && d.synced {
		d.engine.Put(c)
	}
}

// Remove removes a deleted proxy.
func (d *Elector) Remove(uid string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.fleet, uid)
	if d.engine != nil && d.synced {
		d.engine.Remove(uid)
	}
}

// Synced declares that Put has been called for every existing proxy. The engine grants nothing before this call.
// If the journal mentions a proxy that was not passed to Put, the engine drops that proxy's state after a grace
// period.
func (d *Elector) Synced() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.synced = true
	if d.engine != nil {
		d.engine.Sync(slices.Collect(maps.Values(d.fleet)))
	}
}

// SetBudgets replaces all budgets. A budget limits the grants for one target.
func (d *Elector) SetBudgets(budgets []lease.Budget) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.budgets = budgets
	if d.engine != nil {
		d.engine.SetBudgets(budgets)
	}
}

// Run competes for leadership and serves leases until ctx is done. Waiting requests then fail with
// lease.ErrStopped. Call Run only once.
func (d *Elector) Run(ctx context.Context) {
	defer func() { d.current.Store(&state{why: lease.ErrStopped, leads: true}) }()
	context.AfterFunc(ctx, func() { close(d.stopping) })
	pause, lastLogged := minBackoff, ""
	for ctx.Err() == nil {
		lasted, err := d.serve(ctx)
		if ctx.Err() != nil {
			return
		}
		if lasted > maxBackoff {
			pause, lastLogged = minBackoff, ""
		}
		d.current.Store(&state{why: err})
		if message := err.Error(); message != lastLogged {
			lastLogged = message
			d.Log.ErrorContext(ctx, "lease store unavailable; not serving leases", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause/2 + rand.N(pause)): // #nosec G404 -- jitter needs no secure source
		}
		pause = min(2*pause, maxBackoff)
	}
}

// serve runs one term as the leader. It returns how long the engine ran and why it stopped.
func (d *Elector) serve(ctx context.Context) (lasted time.Duration, err error) {
	j, err := d.Place.Lead(ctx)
	if err != nil {
		return 0, fmt.Errorf("become the leader: %w", err)
	}
	d.current.Store(&state{why: ErrLoading, leads: true})
	e, err := lease.Open(ctx, j, d.Options.Engine)
	if err != nil {
		return 0, err
	}
	d.open(e)
	start := time.Now()
	notifyCtx, stop := context.WithCancel(ctx)
	var notifier sync.WaitGroup
	notifier.Go(func() { d.deliverNotices(notifyCtx, e) })
	select {
	case <-ctx.Done():
	case <-e.Done():
	}
	why := errors.New("lease store unavailable")
	if ctx.Err() != nil {
		why = lease.ErrStopped
	}
	d.close(why)
	err = errors.Join(e.Close(), e.Err())
	stop()
	notifier.Wait()
	return time.Since(start), err
}

// open passes the budgets and the fleet to e, and then makes e available through Elector.Engine.
func (d *Elector) open(e *lease.Engine) {
	d.mu.Lock()
	d.engine = e
	e.SetBudgets(d.budgets)
	if d.synced {
		e.Sync(slices.Collect(maps.Values(d.fleet)))
	}
	n := len(d.fleet)
	d.mu.Unlock()
	d.current.Store(&state{engine: e})
	d.Log.Info("became the leader; serving leases", "proxies", n)
	select {
	case <-d.opened:
	default:
		close(d.opened)
	}
}

// close stops Elector.Engine from returning the engine. Requests that already have it fail once it stops.
func (d *Elector) close(why error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.engine = nil
	d.current.Store(&state{why: why})
}
