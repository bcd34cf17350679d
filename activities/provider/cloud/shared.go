package cloud

import (
	"context"
	"sync"
	"time"
)

// Shared lets many callers use the result of one request, such as a list of instances. It is safe for concurrent
// use, and must not be copied. Callers must not modify the result.
//
// A cached list cannot prove that an instance is gone. Confirm an absence with a direct lookup.
type Shared[T any] struct {
	Fetch func(context.Context) (T, error)

	once sync.Once
	// lock guards the fields below. It is a channel so that a caller can stop waiting for it.
	lock            chan struct{}
	value           T
	err             error
	started, failed time.Time
}

// Get returns the result of a Fetch that started after notBefore. An error is returned to the callers that
// were waiting for that Fetch, and is not cached.
func (s *Shared[T]) Get(ctx context.Context, notBefore time.Time) (T, error) {
	var none T
	arrived := time.Now()
	s.once.Do(func() { s.lock = make(chan struct{}, 1) })
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return none, ctx.Err()
	}
	if s.started.After(notBefore) {
		return s.value, nil
	}
	if s.failed.After(arrived) {
		return none, s.err
	}
	started := time.Now()
	value, err := s.Fetch(ctx)
	if err == nil {
		s.value, s.started = value, started
	} else if ctx.Err() == nil { // One caller's cancellation must not fail the others.
		s.err, s.failed = err, time.Now()
	}
	return value, err
}

// Refresh calls Fetch without waiting for another caller, whose request may have a lower priority. It caches the result
// unless such a call is in progress.
func (s *Shared[T]) Refresh(ctx context.Context) (T, error) {
	s.once.Do(func() { s.lock = make(chan struct{}, 1) })

	started := time.Now()

	value, err := s.Fetch(ctx)
	if err != nil {
		return value, err
	}

	select {
	case s.lock <- struct{}{}:
		if started.After(s.started) {
			s.value = value
			s.started = started
		}

		<-s.lock
	default:
	}

	return value, nil
}
