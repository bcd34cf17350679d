package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

var (
	// errNotStarted means that a task queue worker could not start. Run retries it.
	errNotStarted = errors.New("cannot start the worker for task queue")
	// errFatal means that the SDK stopped a task queue worker permanently.
	errFatal = errors.New("a task queue worker failed permanently")
)

// stopAllTimeout limits the total time spent waiting for the workers to stop. The Temporal SDK alone could take
// several times stopTimeout, because it calls the server and then applies that timeout to each task type in turn.
//
// stopAllTimeout plus eventsTimeout (for flushing Events afterwards) must fit in the pod's termination grace period.
const stopAllTimeout = stopTimeout + 2*time.Second

// Run serves all task queues until ctx is canceled or one of them fails permanently.
func Run(ctx context.Context, o Options) error { return run(ctx, o, serve) }

// run calls serve, and retries startup failures until ctx is canceled.
func run(ctx context.Context, o Options, serve func(context.Context, Options) error) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	o.onFatal = func(queue string, err error) { end(fmt.Errorf("%w: %s: %w", errFatal, queue, err)) }
	if o.OnPolling == nil {
		o.OnPolling = func() {}
	}
	o.OnPolling = sync.OnceFunc(o.OnPolling)
	for {
		err := serve(ctx, o)
		if cause := context.Cause(ctx); errors.Is(cause, errFatal) {
			return cause
		}
		if !errors.Is(err, errNotStarted) || ctx.Err() != nil {
			return err
		}
		o.Log.Warn("cannot start the Temporal worker; retrying", "in", startRetry, "error", err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(startRetry):
		}
	}
}

// waitTimeout waits for group, and reports whether it finished in time. Unfinished goroutines keep running
// until the process exits.
func waitTimeout(group *sync.WaitGroup, within time.Duration) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		group.Wait()
	}()
	select {
	case <-done:
		return true
	case <-time.After(within):
		return false
	}
}
