// Package heartbeat records heartbeats while an activity works or polls, so that Temporal notices a lost attempt before
// its timeout.
package heartbeat

import (
	"context"
	"sync"
	"time"

	"go.temporal.io/sdk/activity"
	"k8s.io/apimachinery/pkg/util/wait"
)

// Start records a heartbeat at each interval until stop is called, even if the attempt is
// canceled meanwhile. Outside an activity it does nothing.
func Start(ctx context.Context, interval time.Duration) (stop func()) {
	return repeat(ctx, interval, func() { activity.RecordHeartbeat(ctx) })
}

// StartWithDetails is like Start, but each heartbeat carries the current result of details,
// which is called from another goroutine.
func StartWithDetails[T any](ctx context.Context, interval time.Duration, details func() T) (stop func()) {
	return repeat(ctx, interval, func() { activity.RecordHeartbeat(ctx, details()) })
}

func repeat(ctx context.Context, interval time.Duration, record func()) (stop func()) {
	if !activity.IsActivity(ctx) {
		return func() {}
	}
	beating, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() {
		_ = wait.PollUntilContextCancel(beating, interval, false, func(context.Context) (bool, error) {
			record()
			return false, nil
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}
