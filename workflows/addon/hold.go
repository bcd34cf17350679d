package addon

import (
	"cmp"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// In the first attempt of a hold's poll, checks are up to 45 s apart, and each sends one heartbeat.
const (
	holdAttempt   = 15 * time.Minute
	holdHeartbeat = 75 * time.Second
)

// waitsForSchedule reports whether a freeze or a closed window stops the next step. A window that closes lets a
// running sync or uninstall finish, because stopping halfway is worse. It does delay the retry of a failed one.
func waitsForSchedule(holds wire.AddonHolds, running bool) bool {
	return holds.Schedule.Reason == wire.HoldFreeze || holds.Schedule.Reason != "" && !running
}

// withHoldNote prefixes the text of a finished sync with the followed clusters' evidence, or with the hold that a person overrode.
func (s *State) withHoldNote(holds wire.AddonHolds, text string) string {
	switch {
	case holds.Follow.Reason != "" && s.Sync != nil && s.Sync.Approver.Name != "":
		return s.Sync.Approver.Name + " overrode the hold (" + holds.Follow.Message + "); " + text
	case holds.Note != "":
		return holds.Note + "; " + text
	}
	return text
}

// pollHolds returns a future that is ready once the holds have changed.
func (r *run) pollHolds(ctx workflow.Context, holds wire.AddonHolds) workflow.Future {
	holds.Addon = r.addon
	holds.WaitingSince = workflow.Now(ctx)
	what := cmp.Or(r.state.Stored.Hold.Message, holds.Hook.Message, holds.Follow.Message, holds.Schedule.Message, "the hook has not started")

	return loop.Poll[wire.AddonHolds](withHoldOptions(ctx, "wait: "+truncateSummary(what)), wire.ActivityAddonHold, holds, holds.WaitingSince)
}

// withHoldOptions configures the poll of the holds, which has no deadline.
func withHoldOptions(ctx workflow.Context, summary string) workflow.Context {
	ctx = withWaitOptions(ctx, summary, holdAttempt)
	options := workflow.GetActivityOptions(ctx)
	options.ScheduleToCloseTimeout, options.WaitForCancellation = 0, false
	options.HeartbeatTimeout = holdHeartbeat

	return workflow.WithActivityOptions(ctx, options)
}
