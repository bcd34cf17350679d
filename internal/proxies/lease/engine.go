package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/pacing/shares"
)

// Default values for Options.
const (
	DefaultBan         = 10 * time.Minute
	DefaultSessionIdle = 30 * time.Minute
)

// Options configures an Engine. The zero value is valid.
type Options struct {
	Clock clock.Clock
	// Ban is the cooldown after a target first bans a proxy. It doubles with each consecutive ban, up to 24
	// hours. Jitter then varies it by up to 20%.
	Ban time.Duration
	// SessionIdle is how long a session without leases remembers its proxy.
	SessionIdle time.Duration
	// NewID generates a lease ID, which must be unguessable.
	NewID func() string
	// Jitter returns a value between -1 and 1 that randomizes ban durations.
	Jitter func() float64
	// LostNamespaces, if set, returns the namespaces whose proxies the caller cannot list. Their journaled leases and
	// cooldowns are retained, although Sync omits the proxies. It is called with the engine locked.
	LostNamespaces func() []string
	// CooldownStarted, if set, is called for each cooldown that a report or an operator has started, but not for one that
	// was only extended, or that came with an address. It is called concurrently, with the engine unlocked.
	CooldownStarted func(target string, cause Cause)
}

func (o Options) withDefaults() Options {
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	if o.Ban == 0 {
		o.Ban = DefaultBan
	}
	if o.SessionIdle == 0 {
		o.SessionIdle = DefaultSessionIdle
	}
	if o.NewID == nil {
		o.NewID = rand.Text
	}
	if o.Jitter == nil {
		o.Jitter = func() float64 { return 2*mathrand.Float64() - 1 } // #nosec G404 -- jitter needs no secure source
	}
	return o
}

// Engine grants leases. It is safe for concurrent use. Operations are serialized, and a result is acknowledged
// only once the state behind it is durable in the journal.
type Engine struct {
	Options

	journal Journal
	// stopped is closed when the engine stops. err is set by then.
	stopped chan struct{}
	// wake interrupts the sleep of the runAlarms goroutine, so that it resets its timer.
	wake chan struct{}
	// running tracks the engine's goroutines.
	running sync.WaitGroup

	mu  sync.Mutex
	err error
	// Engine time is a clock that runs only while an engine serves from this journal, so it excludes downtime.
	// It resumes at the first call to Sync. started is the Clock time of that call, and base is the engine time
	// then, less the freezes since. The current engine time is base + Clock.Since(started).
	started time.Time
	base    instant
	// lastRead is the latest result of Clock.Since(started). detectsFreezes is false for a fake clock, whose steps are
	// meant to count.
	lastRead       time.Duration
	detectsFreezes bool

	alarms    alarms
	timeSaver timeSaver

	// open is the group that collects changes for the next journal write. committing is the group being written,
	// or nil.
	open, committing *commitGroup
	// gatherPause is how long the collecting group waits for another change before it is written. It is 0 under
	// light load.
	gatherPause  time.Duration
	commitSignal chan struct{}

	// synced is set by the first Sync. Until then, the engine does not know the current list of proxies (the
	// fleet).
	synced bool
	fleet  fleet
	exits  exits

	// leases holds the active and recently ended leases by ID.
	leases map[string]*record
	// active counts the active leases.
	active   int
	clients  map[string]*client
	sessions map[sessionID]*session
	targets  map[string]*target
	// budgets is indexed by host pattern, sites by name, and slowdowns by host.
	budgets   map[string]limits
	sites     map[string]*site
	slowdowns map[string][]*slowdown

	queue   queueCounters
	notices notices
	// newCooldowns holds the cooldowns that the current operation has started.
	newCooldowns []startedCooldown

	// rotations holds, for StrategyRotate, the proxy name at which each target's next selection starts.
	rotations recent.Map[rotationKey, string]
	// endedByRemoval holds how many leases Remove has ended, by the UID of a recently removed proxy.
	endedByRemoval recent.Map[string, int]
	// gatewayLeases counts the leases that gateways hold (see Request.Reservation), by proxy. A proxy without any
	// has no entry.
	gatewayLeases map[*proxy]int
	feed          feed
	// recalled holds the sites whose shares the engine has recalled from the gateways.
	gateways gateways
	recalled map[*site]struct{}
}

// Open restores an Engine from a journal. The engine grants nothing until the first Sync. Open takes ownership of
// j: if Open fails, it closes j; otherwise Engine.Close does.
func Open(ctx context.Context, j Journal, o Options) (*Engine, error) {
	e := &Engine{
		Options: o.withDefaults(), journal: j,
		stopped: make(chan struct{}), wake: make(chan struct{}, 1), commitSignal: make(chan struct{}, 1),
		open: newGroup(), fleet: newFleet(), exits: newExits(),
		leases: map[string]*record{}, clients: map[string]*client{}, sessions: map[sessionID]*session{}, targets: map[string]*target{},
		sites: map[string]*site{}, slowdowns: map[string][]*slowdown{}, gateways: gateways{Dealer: shares.NewDealer()}, recalled: map[*site]struct{}{},
		notices: newNotices(), rotations: recent.Map[rotationKey, string]{Limit: maxRotations}, gatewayLeases: map[*proxy]int{},
		endedByRemoval: recent.Map[string, int]{Limit: maxRemovals},
	}
	_, e.detectsFreezes = e.Clock.(clock.RealClock)
	e.feed.reset()

	if err := e.load(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("load the leases: %w", err), j.Close())
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.timeSaver.begin(e)
	e.running.Go(e.commitGroups)
	e.running.Go(e.runAlarms)
	return e, nil
}

// Done is closed when the engine stops: after Close, or when its journal fails or is taken over. Everything
// acknowledged until then is durable. A stopped engine cannot be restarted.
func (e *Engine) Done() <-chan struct{} { return e.stopped }

// Err returns the reason the engine stopped, or nil while it runs.
func (e *Engine) Err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}

// Close stops the engine, commits pending changes and closes the journal. Waiting requests fail with
// ErrStopped.
func (e *Engine) Close() error {
	e.mu.Lock()
	e.stop(ErrStopped)
	e.mu.Unlock()
	e.running.Wait()
	if err := e.journal.Close(); err != nil {
		return fmt.Errorf("close the lease journal: %w", err)
	}
	return nil
}

func (e *Engine) stop(why error) {
	if e.err != nil {
		return
	}
	e.err = why
	close(e.stopped)
	if !errors.Is(why, ErrStopped) {
		why = fmt.Errorf("%w: %w", ErrUnavailable, why)
	}
	e.refuseAll(why)
}

// lock locks e for one operation and fires the alarms that are due. It fails before the first Sync. On success
// the caller must call finish or unlock; on error e is unlocked.
func (e *Engine) lock() (now instant, err error) {
	if now, err = e.lockWithoutFleet(); err == nil && !e.synced {
		e.unlock()
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, ErrFleetUnknown)
	}
	return now, err
}

// lockWithoutFleet is like lock, but also succeeds before the first Sync. It is for operations on existing
// leases, which need only the journal. Engine time stands still until that Sync, so no lease expires meanwhile.
func (e *Engine) lockWithoutFleet() (now instant, err error) {
	e.mu.Lock()
	if err := e.err; err != nil {
		e.mu.Unlock()
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if !e.synced {
		return e.now(), nil
	}
	return e.fireDueAlarms(), nil
}

// finish unlocks e and waits until everything that the operation wrote or read is durable.
func (e *Engine) finish() error {
	started := e.newCooldowns
	e.newCooldowns = nil

	err := e.unlockAndAwait(e.barrier())

	for _, c := range started {
		e.CooldownStarted(c.target, c.cause)
	}

	return err
}
