package main

import (
	"context"
	"fmt"
	"math"
	"time"

	k8swait "k8s.io/apimachinery/pkg/util/wait"
)

// sleep waits for d. It returns an error if ctx is done first.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}

// wait waits for a channel to close. It returns an error if ctx is done first.
func wait(ctx context.Context, closed <-chan struct{}) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-closed:
		return nil
	}
}

// retry calls try with backoff until it succeeds or ctx is done. It retries every error, because any call can
// fail during an outage. Each attempt times out after 10 seconds.
func retry(ctx context.Context, what string, try func(context.Context) error) error {
	var last error

	backoff := k8swait.Backoff{Duration: 50 * time.Millisecond, Factor: 2, Cap: time.Second, Steps: math.MaxInt}

	for {
		attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
		err := try(attempt)

		cancel()

		if err == nil {
			return nil
		}

		// An attempt that the end of ctx interrupted would hide why the others failed.
		if last == nil || ctx.Err() == nil {
			last = err
		}

		if ended := sleep(ctx, backoff.Step()); ended != nil {
			return fmt.Errorf("%s: %w (last: %w)", what, ended, last)
		}
	}
}
