package addon

import (
	"context"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/activity"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/heartbeat"
)

// PulseEvery is the heartbeat interval of the add-on activities. It is short because an activity learns of its
// cancellation only from a heartbeat response, and a user may be waiting for the activity to stop.
const PulseEvery = 2 * time.Second

// maxProgressBytes bounds the progress message in a heartbeat, in bytes.
const maxProgressBytes = 512

// startHeartbeat sends heartbeats with the last message passed to report, until stop is called. It does nothing
// outside an activity.
func startHeartbeat(ctx context.Context) (report func(string), stop func()) {
	return heartbeatEvery(ctx, PulseEvery)
}

func heartbeatEvery(ctx context.Context, every time.Duration) (report func(string), stop func()) {
	var last atomic.Value
	last.Store("")
	report = func(progress string) { last.Store(text.Head(progress, maxProgressBytes, "…")) }
	return report, heartbeat.StartWithDetails(ctx, every, last.Load)
}

// recordProgress returns once a heartbeat has carried progress. started is when startHeartbeat was called.
func recordProgress(ctx context.Context, progress string, started time.Time) {
	if !activity.IsActivity(ctx) {
		return
	}

	activity.RecordHeartbeat(ctx, progress)

	// From the first pulse on, the SDK delays each heartbeat by up to PulseEvery. The second call waits for its response.
	if time.Since(started) >= PulseEvery {
		time.Sleep(PulseEvery * 5 / 4)
		activity.RecordHeartbeat(ctx, progress)
	}
}

// lastProgress returns the progress in the last heartbeat of an earlier attempt, or "".
func lastProgress(ctx context.Context) (progress string) {
	if activity.IsActivity(ctx) {
		_ = activity.GetHeartbeatDetails(ctx, &progress) // on an error, such as no earlier heartbeat, progress stays ""
	}
	return progress
}

// attempt returns the activity's attempt number, starting at 1.
func attempt(ctx context.Context) int {
	if !activity.IsActivity(ctx) {
		return 1
	}
	return int(activity.GetInfo(ctx).Attempt)
}
