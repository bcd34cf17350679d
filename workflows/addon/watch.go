package addon

import (
	"cmp"
	"errors"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// This file runs the activity of a step, and meanwhile watches for interventions and candidates.

// candidateTimeout limits a preview that the operation waits for, so that an unavailable source cannot hold up a sync or
// its rollback.
const candidateTimeout = 15 * time.Second

// errRestart means that a step was canceled, because a person has changed a setting that it uses.
var errRestart = errors.New("the step's settings have changed")

// safety says when a step is a safe point, at which a candidate may take over.
type safety int

const (
	neverSafe safety = iota
	alwaysSafe
	// safeIfStalled is for a hook, which may be unable to start, or have timed out in an earlier attempt.
	safeIfStalled
	// safeOnceBlocked is for writes, which count as blocked from step.blockedAt.
	safeOnceBlocked
)

// step is a long activity of an operation.
type step struct {
	summary string
	start   func(workflow.Context) workflow.Future
	// restarts, if set, reports whether the activity must start again for new settings.
	restarts  func(was, now wire.AddonClaim) bool
	safety    safety
	blockedAt time.Time
}

func (st step) isSafe(c wire.AddonClaim, now time.Time) bool {
	switch st.safety {
	case safeIfStalled:
		return hookGivesWay(c)
	case safeOnceBlocked:
		return !now.Before(st.blockedAt)
	}

	return st.safety == alwaysSafe
}

// execute runs a step, and starts it again whenever its settings change.
func execute[Out any](ctx workflow.Context, o *execution, st step) (Out, error) {
	for {
		if out, err := executeOnce[Out](ctx, o, st); !errors.Is(err, errRestart) {
			return out, err
		}
	}
}

// executeOnce publishes the progress so far, and runs a step. It returns only when the activity has stopped.
func executeOnce[Out any](ctx workflow.Context, o *execution, st step) (out Out, err error) {
	was := o.claimed

	if err := o.checkpoint(ctx); err != nil {
		return out, err
	}

	if err := o.checkSignals(ctx, st, was); err != nil {
		return out, err
	}

	running, cancel := workflow.WithCancel(ctx)
	activity := st.start(running)
	interrupted := o.watch(ctx, activity, st, was)

	cancel()

	// A hook or an apply may have finished before the cancellation reached it. Its result must be recorded, so the
	// next step handles the interruption. The verdict of a check is simply outdated.
	out, err = resultOf[Out](ctx, activity)
	if interrupted == nil || (err == nil && st.safety != alwaysSafe) {
		return out, err
	}

	if st.safety == safeOnceBlocked && o.Next != nil && o.Next.takesOver {
		o.state.Sync.Failure = "a write is blocked"
	}

	return out, interrupted
}

// watch returns nil when the activity ends, or else the reason to cancel it.
func (o *execution) watch(ctx workflow.Context, activity workflow.Future, st step, was wire.AddonClaim) error {
	// A candidate that has waited for a safe point is planned again there.
	o.dirty = o.dirty || (o.Next != nil && st.safety == alwaysSafe)

	for !activity.IsReady() && ctx.Err() == nil {
		if err := o.checkSignals(ctx, st, was); err != nil {
			return err
		}

		o.setDetails(ctx, st.summary)

		if st.safety != safeOnceBlocked || o.Next != nil { // most writes are brief
			o.report(ctx)
		}

		if err := o.awaitEvent(ctx, activity, st); err != nil {
			return err
		}
	}

	return nil
}

// checkSignals reads the Addon if a signal has arrived. It returns an error if the step must not continue as it is.
func (o *execution) checkSignals(ctx workflow.Context, st step, was wire.AddonClaim) error {
	o.inbox.drain(o.run)

	if o.dirty {
		o.refresh(ctx)
	}

	if reason := intervention(o.decided, o.claimed); reason != "" {
		return stoppedError(reason)
	}

	if st.restarts != nil && st.restarts(was, o.claimed) {
		return errRestart
	}

	// An edit of skipHooks is how a person gets an uninstall past a hook.
	if o.Kind == jobUninstall && o.claimed.Generation != o.generation {
		return errOutdated
	}

	return nil
}

// refresh reads the Addon, so that its current settings reach the operation.
func (o *execution) refresh(ctx workflow.Context) {
	_ = o.writeSyncRequests(ctx) // its only error is a cancellation, which the next activity returns too
	o.claimed = o.peek(ctx)
	o.previewDue = o.Kind != jobUninstall
}

// awaitEvent waits for the activity or a signal. Meanwhile it previews a source that may have changed, or waits until a
// known candidate may be able to take over.
func (o *execution) awaitEvent(ctx workflow.Context, activity workflow.Future, st step) error {
	beside, cancel := workflow.WithCancel(ctx)
	defer cancel()

	safe := st.isSafe(o.claimed, workflow.Now(ctx))
	event := activity

	switch next := o.Next; {
	case activity.IsReady():
	case o.previewDue:
		event = o.previewCandidate(beside, previewWindow)
	case next == nil:
	case safe && next.stop != nil && next.stop.holds != nil:
		event = o.pollHolds(beside, *next.stop.holds)
	case st.safety == safeIfStalled:
		event = o.pollHolds(beside, wire.AddonHolds{Hook: cmp.Or(o.claimed.Hook, wire.AddonHold{Reason: wire.HookNone})})
	case st.safety == safeOnceBlocked && !safe:
		event = workflow.NewTimerWithOptions(beside, st.blockedAt.Sub(workflow.Now(ctx)), workflow.TimerOptions{Summary: "wait before a write counts as blocked"})
	}

	for selector := o.selector(ctx, activity, event); !event.IsReady(); selector.Select(ctx) {
		if activity.IsReady() || o.dirty || ctx.Err() != nil {
			return nil
		}
	}

	switch {
	case activity.IsReady():
		return nil
	case !o.previewDue:
		// A poll ends at once if the history is full, so another operation must take over the wait.
		o.dirty = true

		return o.requireHistory(ctx)
	}

	if err := o.judge(ctx, event, safe); err != nil {
		return err
	}

	return o.showCandidate(ctx)
}

// yieldBeforeWrites lets a candidate take over from a sync that has not begun to write.
func (o *execution) yieldBeforeWrites(ctx workflow.Context) error {
	if o.Kind != jobApply || o.state.Sync.Writing {
		return nil
	}

	if err := o.checkSignals(ctx, step{}, o.claimed); err != nil || (!o.previewDue && o.Next == nil && !o.lacksApproval()) {
		return err
	}

	// The status must show that the last hook has finished, or the Addon's workflow would resume the sync.
	if err := o.checkpoint(ctx); err != nil {
		return err
	}

	switch err := o.considerCandidate(ctx); {
	case err != nil:
		return err
	case o.Next == nil && o.lacksApproval():
		return errOutdated
	case o.Next != nil && o.Next.Offer != nil: // the writes would outdate the plan before anyone could approve it
		o.Next = o.state.candidateOf(o.claimed, o.Next.Offer, nil, false)
	}

	return nil
}

// lacksApproval reports whether a person has set manualSync since a sync without an approver began.
func (o *execution) lacksApproval() bool {
	return o.state.Sync.Approver == (wire.Approver{}) && needsApproval(o.claimed, o.Plan) && !needsApproval(o.decided, o.Plan)
}

// considerCandidate reads and plans the source at a safe point between two steps. It returns a stoppedError if a person
// has intervened, or a candidate takes over.
func (o *execution) considerCandidate(ctx workflow.Context) error {
	o.dirty = true
	if err := o.checkSignals(ctx, step{}, o.claimed); err != nil {
		return err
	}

	// A hook's timeout starts a moment before its Job does, so one that has just timed out can still count as working.
	o.claimed.Hook = wire.AddonHold{}

	return o.judge(ctx, o.previewCandidate(ctx, candidateTimeout), true)
}

func (o *execution) previewCandidate(ctx workflow.Context, limit time.Duration) workflow.Future {
	ctx = workflow.WithScheduleToCloseTimeout(withPreviewOptions(ctx, "check the source for a newer change"), limit)

	return workflow.ExecuteActivity(ctx, wire.ActivityAddonPreview, wire.AddonPreviewInput{Addon: o.addon, Generation: o.claimed.Generation})
}

// judge sets o.Next from a preview of the source. It returns a stoppedError if the candidate takes over.
func (o *execution) judge(ctx workflow.Context, preview workflow.Future, safe bool) error {
	s := &o.state
	p, err := resultOf[*wire.AddonPreview](ctx, preview)
	o.previewDue = false
	o.Next = nil

	// An edit that renders the same content, such as a new title, is served by this operation.
	if err == nil && subjectOfPlan(p) == o.info.Subject {
		o.generation = o.claimed.Generation
		o.inputs = o.claimed.Inputs

		return nil
	}

	o.Next = s.candidateOf(o.claimed, p, err, safe)
	if !o.Next.takesOver {
		return nil
	}

	return o.supersededBy(s.jobOf(o.claimed, p))
}

func (o *execution) showCandidate(ctx workflow.Context) error {
	switch next := o.Next; {
	case o.state.Sync != nil:
		return o.publishProgress(ctx, o.state.Stored.Health)
	case next != nil && next.Offer != nil: // only the tests are left, and they run in any phase
		return o.publishWait(ctx, job{Plan: next.Offer, stop: next.stop})
	}

	return nil
}
