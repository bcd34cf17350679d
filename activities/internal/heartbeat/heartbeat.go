// Package heartbeat lets Temporal notice a lost activity attempt before its timeout.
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
	beating, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() {
		_ = wait.PollUntilContextCancel(beating, interval, false, func(context.Context) (bool, error) {
			if activity.IsActivity(ctx) {
				activity.RecordHeartbeat(ctx)
			}
			return false, nil
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}
