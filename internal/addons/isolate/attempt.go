package isolate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"
)

const (
	// pollInterval is the time between checks of a child. It is short because a child can allocate 40 MiB even in
	// that time.
	pollInterval = 10 * time.Millisecond
	// waitInterval is the time between checks of a task that waits for memory.
	waitInterval = 100 * time.Millisecond
	// After this much work, a task moves to a long slot if one is free. That costs the task nothing.
	moveAfter = 250 * time.Millisecond
	// After this much work, a task gets a lower priority. Without a long slot it is stopped, and waits for one.
	yieldAfter = time.Second
	// niceness gives a child a fifth of the CPU share of other processes. A higher value would starve a large render.
	niceness = 7
)

// These errors stop an attempt, but not its task.
var (
	errEvicted = errors.New("the task needs a long slot")
	errCrowded = errors.New("the task waits for memory")
	errParked  = errors.New("the task waits for its parent")
)

// attempt is one run of a task in a child.
type attempt struct {
	pool *Pool
	// slot is the semaphore that the attempt occupies.
	slot, long chan struct{}
	claim      *claim
	// exceeded is the error with which the same task last exceeded a limit, or nil.
	exceeded error
}

func (a *attempt) run(ctx context.Context, task Task) error {
	shared.enter(a.claim)
	defer shared.leave(a.claim)

	// Memory comes first, so that a task that waits for it occupies no slot.
	available, err := a.awaitMemory(ctx)
	if err != nil {
		return err
	}

	select {
	case a.slot <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("wait for a renderer: %w", context.Cause(ctx))
	}

	free := sync.OnceFunc(func() {
		shared.leave(a.claim)
		<-a.slot
	})
	defer free()

	p, err := a.pool.acquire()
	if err != nil {
		return err
	}

	shared.locked(func() {
		a.claim.process = p
		a.claim.started = time.Now()
	})

	// The child should collect its garbage before it would be killed.
	p.heapLimit = a.pool.Limits().Memory / 4 * 3
	p.ceiling = 0

	if available.hard {
		p.heapLimit = min(p.heapLimit, max(available.forChildren(), maxSmall)/4*3)
		p.ceiling = available.total - available.headroom()/2
	}

	if err := a.supervise(ctx, p, task, free); err != nil {
		p.stop()

		if errors.Is(err, ErrEnded) && p.cmd.ProcessState.ExitCode() == exitFull {
			return a.blameFullContainer(available)
		}

		return err
	}

	a.pool.release(p)

	return nil
}

// blameFullContainer fails a task only if it ran without other large ones, because all of them exit together.
func (a *attempt) blameFullContainer(available capacity) error {
	if a.claim.expected >= available.total {
		return a.pool.Limits().containerError(available)
	}

	shared.locked(func() { a.claim.expected = available.total })

	return errCrowded
}

// awaitMemory waits until the task fits the budget.
func (a *attempt) awaitMemory(ctx context.Context) (capacity, error) {
	for {
		switch decision, _, available := shared.judge(a.claim); {
		case decision != mustWait:
			return available, nil
		case a.exceeded != nil:
			return available, a.exceeded
		}

		reportProgress(ctx)

		select {
		case <-time.After(waitInterval):
		case <-ctx.Done():
			return capacity{}, fmt.Errorf("wait for other renders to free memory: %w", context.Cause(ctx))
		}
	}
}

// supervise calls task, and kills p if ctx is canceled or p exceeds a limit.
func (a *attempt) supervise(ctx context.Context, p *Process, task Task, free func()) error {
	var watched sync.WaitGroup
	defer watched.Wait()

	ctx, p.abort = context.WithCancelCause(ctx)
	defer p.abort(nil)

	watched.Go(func() {
		p.abort(a.watch(ctx, p))

		// A task that waits for a download returns only when that ends.
		if cause := context.Cause(ctx); errors.Is(cause, errParked) || errors.Is(cause, errEvicted) || errors.Is(cause, errCrowded) {
			free()
		}
	})

	cancelKill := context.AfterFunc(ctx, p.kill)

	err := task(ctx, p)
	if cancelKill() && err == nil {
		return nil
	}

	switch exited := p.awaitExit(); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case exited:
		return p.exitError()
	}

	return err
}

// watch polls p until ctx is done, or returns the reason to stop p. An address space limit (RLIMIT_AS) cannot replace
// the polling, because the Go runtime reserves much more address space than it uses.
func (a *attempt) watch(ctx context.Context, p *Process) error {
	limits := a.pool.Limits()
	used := usage{began: time.Now(), cpu: p.cpuTime()}

	for ticks := time.Tick(pollInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			used.sample(p)
		}

		if err := a.checkBudget(p); err != nil {
			return err
		}

		switch {
		case p.peak() > limits.Memory:
			return limits.memoryError()
		case used.exceeds(limits.Timeout, time.Now()):
			return limits.timeError()
		case used.work < moveAfter:
			continue
		}

		reportProgress(ctx)

		switch moved := a.moveToLong(); {
		case used.work < yieldAfter:
		case !moved:
			return errEvicted
		case !p.lowered:
			p.lowered = true
			// On Linux, only the process group covers all threads. After an error the limits still apply.
			_ = syscall.Setpriority(syscall.PRIO_PGRP, p.cmd.Process.Pid, niceness)
		}
	}
}

// checkBudget returns the reason to stop p if the task no longer fits the budget.
func (a *attempt) checkBudget(p *Process) error {
	decision, task, available := shared.judge(a.claim)

	// The garbage of this process must not fail a task. The child is paused, because nothing polls it meanwhile.
	if decision == tooLarge {
		p.pauseFor(shared.collectGarbage)

		decision, task, available = shared.judge(a.claim)
	}

	if decision == fits {
		return nil
	}

	// The memory of a reused child may be the garbage of earlier tasks, so it says nothing about this one.
	if p.renders > 0 {
		return errCrowded
	}

	shared.locked(func() { a.claim.expected = task.estimate() })

	if decision == tooLarge {
		return a.pool.Limits().containerError(available)
	}

	return errCrowded
}

// moveToLong exchanges a quick slot for a free long one, and reports whether the attempt then has a long one.
func (a *attempt) moveToLong() bool {
	if a.slot != a.long {
		select {
		case a.long <- struct{}{}:
			<-a.slot
			a.slot = a.long
		default:
		}
	}

	return a.slot == a.long
}
