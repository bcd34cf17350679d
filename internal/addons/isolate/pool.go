// Package isolate runs work whose cost a repository controls in child processes, with limits on time and memory, so
// that a runaway render fails only its own add-on.
//
// pool.go and attempt.go schedule tasks and enforce the limits. All pools share the memory that budget.go measures and
// share.go divides. job.go and serve.go call a Go function in a child.
package isolate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/lru"
)

const (
	defaultIdle    = 30 * time.Second
	defaultRenders = 200
	// quickSlots is the number of tasks that can start at the same time. Each uses one core.
	quickSlots = 2
	// maxExceeded is the number of limit errors that a Pool caches.
	maxExceeded = 1000
	// failingHandicap ranks the task of an add-on in error behind the others that need memory.
	failingHandicap = time.Hour
)

// Pool runs tasks in child processes, which it starts on demand and reuses. It is safe for concurrent use.
type Pool struct {
	// Command is the program and arguments of a child.
	Command []string
	// Limits is called for each task.
	Limits func() Limits
	// Idle is how long an unused child keeps running; default 30 seconds.
	Idle time.Duration
	// Renders is the number of tasks after which a child is replaced; default 200.
	Renders int

	once             sync.Once
	healthy, failing slots
	// exceeded holds the error of each task that exceeded a limit, by ID.
	exceeded *lru.Cache

	mu   sync.Mutex
	idle []*Process // most recently used last
}

// slots are semaphores that bound the running children, and so their use of the CPU. A task starts in a quick slot, and
// moves to a long one if it does not finish soon. Quick tasks therefore never wait for a long one to end.
type slots struct{ quick, long chan struct{} }

// Task exchanges messages with a child. It may be stopped, and called again with another child.
type Task func(context.Context, *Process) error

// Run runs a task, whose inputs id identifies. If the child crashes or exceeds a limit, the error wraps ErrRecursion,
// ErrMemory, ErrTime or ErrEnded.
func (r *Pool) Run(ctx context.Context, id string, task Task) error {
	r.once.Do(func() {
		r.healthy = slots{make(chan struct{}, quickSlots), make(chan struct{}, r.Limits().long)}
		r.failing = slots{make(chan struct{}, 1), make(chan struct{}, 1)}
		r.exceeded = lru.New(maxExceeded)
	})

	from := r.healthy
	memory := &claim{rank: time.Now()}
	collected := false

	if ctx.Value(failingKey{}) != nil {
		from = r.failing
		memory.rank = memory.rank.Add(failingHandicap)
	}

	for slot := from.quick; ; {
		// A known runaway waits neither for a long slot nor for memory, because its caller occupies one of the worker's
		// activity slots.
		cached, _ := r.exceeded.Get(id)

		last, _ := cached.(error)
		if last != nil && len(from.long) == cap(from.long) {
			return last
		}

		switch err := (&attempt{pool: r, slot: slot, long: from.long, claim: memory, exceeded: last}).run(ctx, task); {
		case errors.Is(err, errParked), errors.Is(err, errCrowded):
		case errors.Is(err, errContainer) && !collected:
			// This process may have grown since the child got its heap limit. A new child collects its garbage sooner.
			shared.collectGarbage()

			collected = true
		case errors.Is(err, errEvicted):
			slot = from.long
		case Exceeded(err):
			r.exceeded.Add(id, err)
			return err
		default:
			if err == nil {
				r.exceeded.Remove(id)
			}

			return err
		}
	}
}

// acquire returns an idle child, or starts one.
func (r *Pool) acquire() (*Process, error) {
	if p := r.popIdle(); p != nil {
		return p, nil
	}
	return start(r.Command, r.expire)
}

// popIdle returns an idle child that is still running, or nil.
func (r *Pool) popIdle() *Process {
	r.mu.Lock()
	defer r.mu.Unlock()

	for len(r.idle) > 0 {
		last := len(r.idle) - 1
		p := r.idle[last]
		r.idle = r.idle[:last]
		p.expiry.Stop()

		if p.running() {
			return p
		}
		p.stop()
	}

	return nil
}

// release makes p available for further renders, or stops it if it has reached its render limit or half of its
// memory limit. A lowered priority cannot be raised again without privileges.
func (r *Pool) release(p *Process) {
	p.renders++
	if p.lowered || p.renders >= cmp.Or(r.Renders, defaultRenders) || p.peak() > r.Limits().Memory/2 || shared.isTooLargeToIdle(p) {
		p.stop()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.idle = append(r.idle, p)
	p.expiry.Reset(cmp.Or(r.Idle, defaultIdle))
}

// expire stops p if it is idle.
func (r *Pool) expire(p *Process) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if i := slices.Index(r.idle, p); i >= 0 {
		r.idle = slices.Delete(r.idle, i, i+1)
		p.stop()
	}
}

// Close stops the idle children. They also exit when this process does.
func (r *Pool) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range r.idle {
		p.stop()
	}
	r.idle = nil
}
