package fetch

import (
	"context"
	"sync"
	"time"
)

// Flights coalesces concurrent calls with the same key. Unlike singleflight, it cancels a call when
// its last waiter leaves.
type Flights[K comparable, V any] struct {
	mu      sync.Mutex
	calls   map[K]*flight[V]
	waiting int
	running sync.WaitGroup
}

type flight[V any] struct {
	waiting int
	cancel  context.CancelFunc
	done    chan struct{}
	value   V
	err     error
}

// Join calls the function get and returns its result. If a call with the same key is already running, Join waits
// for that call instead. The parameter total is the timeout of a new call. A panic in get is returned as an error.
func (f *Flights[K, V]) Join(ctx context.Context, key K, total time.Duration, get func(context.Context) (V, error)) (V, error) {
	shared := f.startOrJoin(ctx, key, total, get)
	defer f.leave(key, shared)
	select {
	case <-shared.done:
		return shared.value, shared.err
	case <-ctx.Done():
		var none V
		return none, context.Cause(ctx)
	}
}

// Wait blocks until all calls have returned. It must not run concurrently with Join.
func (f *Flights[K, V]) Wait() { f.running.Wait() }

// Waiting returns the number of callers blocked in Join.
func (f *Flights[K, V]) Waiting() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.waiting
}

func (f *Flights[K, V]) startOrJoin(ctx context.Context, key K, total time.Duration, get func(context.Context) (V, error)) *flight[V] {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting++
	if shared := f.calls[key]; shared != nil {
		shared.waiting++
		return shared
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), total)
	shared := &flight[V]{waiting: 1, cancel: cancel, done: make(chan struct{})}
	if f.calls == nil {
		f.calls = map[K]*flight[V]{}
	}
	f.calls[key] = shared
	shared.err = Permanent("the request exited without a result")
	f.running.Go(func() {
		defer cancel()
		defer f.finish(key, shared)
		shared.value, shared.err = callRecovering(ctx, get)
	})
	return shared
}

// callRecovering recovers from a panic, so that a malformed response cannot crash the process.
func callRecovering[V any](ctx context.Context, get func(context.Context) (V, error)) (value V, err error) {
	defer func() {
		if recovered := recover(); recovered != nil {
			err = Permanent("panic while reading the response: %v", recovered)
		}
	}()
	return get(ctx)
}

// finish publishes the result. Later callers start a new call.
func (f *Flights[K, V]) finish(key K, shared *flight[V]) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.calls[key] == shared {
		delete(f.calls, key)
	}
	close(shared.done)
}

// leave removes one waiter from the call, and cancels the call if that waiter was the last.
func (f *Flights[K, V]) leave(key K, shared *flight[V]) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting--
	if shared.waiting--; shared.waiting > 0 {
		return
	}
	if f.calls[key] == shared {
		delete(f.calls, key)
	}
	shared.cancel()
}
