// Package leader runs a lease engine while this process is the leader. It becomes the only writer of the lease
// journal, opens an engine on that journal, passes the proxies to the engine, and starts over if the engine stops.
package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/internal/proxies/lease"
)

// stableTerm is how long a term as the leader must last for the backoff to be reset.
const stableTerm = 2 * time.Second

// electionBackoff is the delay between attempts to become the leader. With its jitter, it averages 100 ms at first, and
// 2 s at the cap.
var electionBackoff = wait.Backoff{Duration: 50 * time.Millisecond, Factor: 2, Cap: time.Second, Steps: math.MaxInt, Jitter: 2}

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
	el := &Elector{Options: o, opened: make(chan struct{}), stopping: make(chan struct{}), fleet: map[string]lease.Candidate{}}
	el.current.Store(&state{})
	return el
}

// Engine returns the open engine. If there is none, the error is a *NotLeadingError, or wraps
// lease.ErrUnavailable with the cause.
func (el *Elector) Engine() (*lease.Engine, error) {
	s := el.current.Load()
	if s.engine != nil {
		return s.engine, nil
	}

	if !s.leads {
		if url := el.Place.Leader(); url != "" {
			return nil, &NotLeadingError{URL: url}
		}
	}

	if s.why != nil {
		return nil, fmt.Errorf("%w: %w", lease.ErrUnavailable, s.why)
	}

	return nil, &NotLeadingError{}
}

// Opened is closed once the first engine is open.
func (el *Elector) Opened() <-chan struct{} { return el.opened }

// Put adds or updates a proxy.
func (el *Elector) Put(c lease.Candidate) {
	el.mu.Lock()
	defer el.mu.Unlock()

	el.fleet[c.UID] = c
	if el.engine != nil && el.synced {
		el.engine.Put(c)
	}
}

// Remove removes a deleted proxy.
func (el *Elector) Remove(uid string) {
	el.mu.Lock()
	defer el.mu.Unlock()
	delete(el.fleet, uid)

	if el.engine != nil && el.synced {
		el.engine.Remove(uid)
	}
}

// Synced declares that Put has been called for every existing proxy. The engine grants nothing before this call.
// If the journal mentions a proxy that was not passed to Put, the engine drops that proxy's state after a grace
// period.
func (el *Elector) Synced() {
	el.mu.Lock()
	defer el.mu.Unlock()

	el.synced = true
	if el.engine != nil {
		el.engine.Sync(slices.Collect(maps.Values(el.fleet)))
	}
}

// SetBudgets replaces all budgets. A budget limits the grants for one target.
func (el *Elector) SetBudgets(budgets []lease.Budget) {
	el.mu.Lock()
	defer el.mu.Unlock()

	el.budgets = budgets
	if el.engine != nil {
		el.engine.SetBudgets(budgets)
	}
}

// Run competes for leadership and serves leases until ctx is done. Waiting requests then fail with
// lease.ErrStopped. Call Run only once.
func (el *Elector) Run(ctx context.Context) {
	defer func() { el.current.Store(&state{why: lease.ErrStopped, leads: true}) }()
	context.AfterFunc(ctx, func() { close(el.stopping) })

	backoff := electionBackoff
	lastLogged := ""

	for ctx.Err() == nil {
		lasted, err := el.serve(ctx)
		if ctx.Err() != nil {
			return
		}

		if lasted > stableTerm {
			backoff = electionBackoff
			lastLogged = ""
		}
		el.current.Store(&state{why: err})

		if message := err.Error(); message != lastLogged {
			lastLogged = message
			el.Log.ErrorContext(ctx, "lease store unavailable; not serving leases", "error", err)
		}

		select {
		case <-ctx.Done():
		case <-time.After(backoff.Step()):
		}
	}
}

// serve runs one term as the leader. It returns how long the engine ran and why it stopped.
func (el *Elector) serve(ctx context.Context) (lasted time.Duration, err error) {
	j, err := el.Place.Lead(ctx)
	if err != nil {
		return 0, fmt.Errorf("become the leader: %w", err)
	}
	el.current.Store(&state{why: ErrLoading, leads: true})

	e, err := lease.Open(ctx, j, el.Options.Engine)
	if err != nil {
		return 0, err
	}
	el.open(e)
	start := time.Now()
	notifyCtx, stop := context.WithCancel(ctx)
	var notifier sync.WaitGroup
	notifier.Go(func() { el.deliverNotices(notifyCtx, e) })

	select {
	case <-ctx.Done():
	case <-e.Done():
	}

	why := errors.New("lease store unavailable")
	if ctx.Err() != nil {
		why = lease.ErrStopped
	}
	el.close(why)
	err = errors.Join(e.Close(), e.Err())
	stop()
	notifier.Wait()

	return time.Since(start), err
}

// open passes the budgets and the fleet to e, and then makes e available through Elector.Engine.
func (el *Elector) open(e *lease.Engine) {
	el.mu.Lock()
	el.engine = e
	e.SetBudgets(el.budgets)

	if el.synced {
		e.Sync(slices.Collect(maps.Values(el.fleet)))
	}
	n := len(el.fleet)
	el.mu.Unlock()
	el.current.Store(&state{engine: e})
	el.Log.Info("became the leader; serving leases", "proxies", n)

	select {
	case <-el.opened:
	default:
		close(el.opened)
	}
}

// close stops Elector.Engine from returning the engine. Requests that already have it fail once it stops.
func (el *Elector) close(why error) {
	el.mu.Lock()
	defer el.mu.Unlock()
	el.engine = nil
	el.current.Store(&state{why: why})
}
