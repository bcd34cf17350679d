package outcome

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/temporal/wire"
)

// This file ends an activity that is waiting when its worker stops, so that another worker continues at once. An
// activity that is working is left to finish.

// grace lets a brief wait finish. Otherwise an object that is being replaced would be missing until a worker runs again.
const grace = time.Second

type key struct{}

// attempt is one call of RunWithHandover.
type attempt struct {
	stopping <-chan struct{}
	resumed  wire.StillWaiting
	cancel   context.CancelCauseFunc
}

// RunWithHandover calls work, and cancels it if it is in a BeginWait after stopping is closed. The error is then a *wire.StillWaiting,
// which the next call takes as resumed. work must be safe to repeat from each of its waits.
func RunWithHandover(ctx context.Context, stopping <-chan struct{}, resumed wire.StillWaiting, work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	err := work(context.WithValue(ctx, key{}, &attempt{stopping: stopping, resumed: resumed, cancel: cancel}))

	// Whatever work has concluded from its canceled requests is void.
	if waiting, ok := errors.AsType[*wire.StillWaiting](context.Cause(ctx)); ok {
		return waiting
	}

	return err
}

// BeginWait marks a wait until done is called. since is when the wait of that name began, possibly on another worker, and is
// the time from which its timeout counts. Outside RunWithHandover, the wait is never handed over.
func BeginWait(ctx context.Context, name string) (since time.Time, done func()) {
	since = time.Now()

	a, _ := ctx.Value(key{}).(*attempt)
	if a == nil {
		return since, func() {}
	}

	if a.resumed.For == name {
		since = a.resumed.Since
	}

	ended := make(chan struct{})
	watched := make(chan struct{})

	go func() {
		defer close(watched)

		a.watch(&wire.StillWaiting{For: name, Since: since}, ended)
	}()

	return since, func() {
		close(ended)
		<-watched
	}
}

// PreventHandover returns a context for a step that is not safe to repeat. Its waits are not handed over.
func PreventHandover(ctx context.Context) context.Context {
	return context.WithValue(ctx, key{}, (*attempt)(nil))
}

// watch cancels the attempt if the wait outlasts the worker's stop by grace.
func (a *attempt) watch(wait *wire.StillWaiting, ended <-chan struct{}) {
	select {
	case <-a.stopping:
	case <-ended:
		return
	}

	select {
	case <-time.After(grace):
		a.cancel(wait)
	case <-ended:
	}
}
