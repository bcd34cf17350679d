package legacy

import (
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/poll"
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

// withHoldNote prefixes the text of a finished sync with what the followed clusters did not vouch for.
func (s *State) withHoldNote(text string) string {
	holds := s.Work.Preview.Holds
	switch {
	case holds.Follow.Reason != "" && s.Sync != nil && s.Sync.Approver.Name != "":
		return s.Sync.Approver.Name + " overrode the hold (" + holds.Follow.Message + "); " + text
	case holds.Note != "":
		return holds.Note + "; " + text
	}
	return text
}

// unfinishedText is withHoldNote for a sync or an uninstall that failed or was stopped.
func (s *State) unfinishedText(text string) string {
	if s.Version < 6 || s.Work.Preview == nil {
		return text
	}
	return s.withHoldNote(text)
}

// awaitHolds makes selector schedule a reconcile when the add-on's holds change.
func (r *run) awaitHolds(ctx workflow.Context, selector workflow.Selector) {
	if r.state.Holds == nil {
		return
	}

	in := *r.state.Holds
	if r.state.Version >= 9 {
		in.WaitingSince = workflow.Now(ctx)
	}

	options := withHoldOptions(ctx, "wait: "+truncateSummary(r.state.Stored.Hold.Message))
	selector.AddFuture(poll.Execute[wire.AddonHolds](options, wire.ActivityAddonHold, in, in.WaitingSince), func(workflow.Future) { r.dirty = true })
}

// withHoldOptions configures the poll of the holds, which has no deadline.
func withHoldOptions(ctx workflow.Context, summary string) workflow.Context {
	ctx = withWaitOptions(ctx, summary, holdAttempt)
	options := workflow.GetActivityOptions(ctx)
	options.ScheduleToCloseTimeout, options.WaitForCancellation = 0, false
	options.HeartbeatTimeout = holdHeartbeat

	return workflow.WithActivityOptions(ctx, options)
}
