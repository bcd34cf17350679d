package lease

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"
)

const (
	// Changes are written to the journal in groups (see commitGroup). A group with at least busyGroupSize changes
	// indicates heavy load.
	busyGroupSize = 32
	// Under heavy load, the engine delays the next write to collect more changes, because fewer, larger writes
	// leave more CPU time for requests. It stops waiting when the group has fullGroupSize changes, when maxGather
	// has elapsed, or when no change has arrived for gatherFactor times the duration of the last commit.
	fullGroupSize = 160
	gatherFactor  = 2
	maxGather     = 10 * time.Millisecond
)

// commitGroup is a set of changes that are committed atomically. Operations that arrive while one group is
// being written share the next.
type commitGroup struct {
	changes []Change
	// inline is the initial backing array of changes. It saves an allocation for most groups under light load.
	inline [4]Change
	// filled is closed when the group reaches fullGroupSize.
	filled chan struct{}
	// done is released when the commit has finished and err is set.
	done sync.WaitGroup
	err  error
}

func newGroup() *commitGroup {
	g := &commitGroup{filled: make(chan struct{})}
	g.changes = g.inline[:0]
	g.done.Add(1)
	return g
}

// stageChange adds c to the open group, which the next commit writes to the journal.
func (e *Engine) stageChange(c Change) {
	g := e.open
	if g.changes = append(g.changes, c); len(g.changes) == fullGroupSize {
		close(g.filled)
	}
}

// unlock unlocks e and, if changes are staged, wakes the goroutine that runs commitGroups. It skips the wake-up
// while a commit is in progress, because the committing goroutine calls unlock again when it finishes.
func (e *Engine) unlock() {
	if len(e.open.changes) > 0 && e.committing == nil {
		select {
		case e.commitSignal <- struct{}{}:
		default: // already signaled
		}
	}
	e.mu.Unlock()
}

// unlockAndAwait unlocks e and waits until g is durable. Under light load (e.gatherPause is 0), with no commit in
// progress, the calling goroutine commits g itself. A handoff to another goroutine would take longer than most
// journal writes.
func (e *Engine) unlockAndAwait(g *commitGroup) error {
	if g == e.open && e.committing == nil && e.gatherPause == 0 {
		e.mu.Unlock()
		runtime.Gosched() // let other runnable operations join the group
		e.mu.Lock()
		if g == e.open && e.committing == nil {
			e.commitOpen()
		}
	}
	e.unlock()
	return e.awaitDurable(g)
}

// gather delays the commit under heavy load, so that more changes join the open group.
func (e *Engine) gather() {
	end := time.Now().Add(maxGather)
	for before := -1; ; {
		e.mu.Lock()
		g, n, pause := e.open, len(e.open.changes), e.gatherPause
		e.mu.Unlock()
		if pause == 0 || n == before || !time.Now().Before(end) {
			return
		}
		before = n
		next := time.NewTimer(pause)
		select {
		case <-g.filled:
			next.Stop()
			return
		case <-next.C:
		}
	}
}

// barrier returns the group whose commit makes the current in-memory state durable, or nil if it already is.
func (e *Engine) barrier() *commitGroup {
	if len(e.open.changes) > 0 {
		return e.open
	}
	return e.committing
}

// awaitDurable waits until g is committed. A successful commit also proves that this process is still the leader.
// If g is nil, there is no commit, so awaitDurable checks Journal.Held instead. The check matters because the
// caller's result is stale if another process has taken over the journal.
func (e *Engine) awaitDurable(g *commitGroup) error {
	var err error
	if g == nil {
		err = e.journal.Held()
	} else {
		g.done.Wait()
		err = g.err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// commitGroups commits groups one at a time until the engine stops, and then flushes the open group.
func (e *Engine) commitGroups() {
	for {
		select {
		case <-e.commitSignal:
			e.gather()
			e.commit()
		case <-e.stopped:
			e.commit()
			return
		}
	}
}

// commit waits for any commit in progress and then writes the open group.
func (e *Engine) commit() {
	e.mu.Lock()
	for e.committing != nil {
		g := e.committing
		e.mu.Unlock()
		g.done.Wait()
		e.mu.Lock()
	}
	e.commitOpen()
	e.unlock()
}

// commitOpen writes the open group. The caller must hold the lock, which is released during the write, and no
// other commit may be in progress. A failure stops the engine, because its memory is then ahead of the journal.
func (e *Engine) commitOpen() {
	g := e.open
	if len(g.changes) == 0 {
		return
	}
	e.open, e.committing = newGroup(), g
	failed := e.err
	busy, start := len(g.changes) >= busyGroupSize, time.Now()
	g.changes = append(g.changes, e.timeChange())
	e.mu.Unlock()

	if failed == nil || errors.Is(failed, ErrStopped) {
		// No request's context applies, because a canceled commit would fail every operation in the group. The
		// journal has its own timeouts.
		failed = e.journal.Commit(context.Background(), g.changes)
	}

	e.mu.Lock()
	g.err, e.committing, e.gatherPause = failed, nil, 0
	if busy {
		e.gatherPause = gatherFactor * time.Since(start)
	}
	if failed != nil {
		e.stop(failed)
	}
	g.done.Done()
}
