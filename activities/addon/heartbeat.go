package addon

import (
	"context"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/internal/pkg/text"
)

// PulseEvery is the heartbeat interval of the add-on activities. It is short because an activity learns of its
// cancellation only from a heartbeat response, and a user waits for that.
const PulseEvery = 2 * time.Second

// maxProgress bounds the progress message in a heartbeat, in bytes.
const maxProgress = 512

// startHeartbeat sends heartbeats with the last message passed to report, until stop is called. It does nothing
// outside an activity.
func startHeartbeat(ctx context.Context) (report func(string), stop func()) {
	return heartbeatEvery(ctx, PulseEvery)
}

func heartbeatEvery(ctx context.Context, every time.Duration) (report func(string), stop func()) {
	if !activity.IsActivity(ctx) {
		return func(string) {}, func() {}
	}
	var last atomic.Value
	last.Store("")
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				activity.RecordHeartbeat(ctx, last.Load())
			}
		}
	}()
	report = func(progress string) { last.Store(text.Head(progress, maxProgress, "…")) }
	return report, func() { close(done); <-stopped }
}

// attempt returns the activity's attempt number, starting at 1.
func attempt(ctx context.Context) int {
	if !activity.IsActivity(ctx) {
		return 1
	}
	return int(activity.GetInfo(ctx).Attempt)
}
