package proxy

import (
	"context"
	"fmt"
	"time"
)

// This file enforces a timeout on read-only calls into client libraries that may ignore their context.

// grace is the extra wait after the timeout, so that a call that honors its deadline can return its own, more
// specific result.
const grace = 1500 * time.Millisecond

// CallBounded runs f with a timeout. If f does not return, its goroutine is abandoned.
func CallBounded[T any](ctx context.Context, timeout time.Duration, f func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if r := recover(); r != nil { // Temporal only recovers the activity's own goroutine.
				err = fmt.Errorf("panic: %v", r)
			}
			done <- err
		}()
		result, err = f(ctx)
	}()
	select {
	case err := <-done:
		return result, err
	case <-time.After(timeout + grace):
		return zero, fmt.Errorf("no response within %s: %w", timeout, context.DeadlineExceeded)
	}
}
