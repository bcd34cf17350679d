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

// step is a long activity of an operation.
type step struct {
	kind    stepKind
	summary string
	// start passes resumed to the activity as its second argument. That is the wait which a stopping worker has handed
	// over, or zero.
	start   func(ctx workflow.Context, resumed wire.StillWaiting) workflow.Future
	resumed wire.StillWaiting
	// blockedAt is the time from which writes count as blocked.
	blockedAt time.Time
}

// isCheck reports whether the step only observes the release.
func (st step) isCheck() bool { return st.kind == checkingHealth || st.kind == runningTests }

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
	activity := st.start(running, st.resumed)
	interrupted := o.watch(ctx, activity, st, was)

	cancel()

	// A worker that stops hands over a waiting activity. Unlike a retry, a new start uses up no attempt.
	st.resumed = wire.StillWaiting{}
	handedOver := activity.Get(ctx, &st.resumed) == nil && st.resumed.For != ""

	if handedOver && interrupted == nil {
		return executeOnce[Out](ctx, o, st)
	}

	// A hook or an apply may have finished before the cancellation reached it. Its result must be recorded, so the
	// next step handles the interruption. The verdict of a check is simply outdated.
	out, err = resultOf[Out](ctx, activity)
	finished := err == nil && !handedOver

	if interrupted == nil || (finished && !st.isCheck()) {
		return out, err
	}

	if st.kind == writing && o.gaveWay {
		o.state.Sync.StopCause = wire.StopWriteBlocked
	}

	return out, interrupted
}

// watch returns nil when the activity ends, or else the reason to cancel it.
func (o *execution) watch(ctx workflow.Context, activity workflow.Future, st step, was wire.AddonClaim) error {
	if st.isCheck() {
		o.reconsiderCandidate()
	}

	for !activity.IsReady() && ctx.Err() == nil {
		if err := o.checkSignals(ctx, st, was); err != nil {
			return err
		}

		o.setDetails(ctx, st.summary)

		if st.kind != writing || o.Next != nil { // most writes are brief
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

	//exhaustive:enforce
	switch f := o.runningSync(ctx, st, was); decideRunning(f) {
	case runStop:
		return stoppedError(f.intervention())
	case runRestartStep:
		return errRestart
	case runOn:
	case runGiveWay, runRollBack, runReplan: // f lacks their facts
	}

	// An edit of skipHooks is how a person gets an uninstall past a hook.
	if o.Kind == jobUninstall && o.claimed.Generation != o.generation {
		return errOutdated
	}

	return nil
}

// runningSync gathers the facts about the running sync, apart from its candidate. The step st began with the claim `was`.
func (o *execution) runningSync(ctx workflow.Context, st step, was wire.AddonClaim) runningSync {
	return runningSync{
		stage: stageOf(o.state.Sync, o.claimed.Hook, st, workflow.Now(ctx)), step: st.kind,
		claim: o.claimed, firstClaim: o.decided, stepClaim: was,
	}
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
	switch {
	case activity.IsReady():
		return nil
	case o.previewDue:
		return o.previewBeside(ctx, activity, st)
	}

	return o.awaitChance(ctx, activity, st)
}

// previewBeside previews the source while the activity runs. It returns an error if the result takes over.
func (o *execution) previewBeside(ctx workflow.Context, activity workflow.Future, st step) error {
	beside, cancel := workflow.WithCancel(ctx)
	defer cancel()

	f := o.runningSync(ctx, st, o.claimed)

	preview := o.previewCandidate(beside, previewWindow)
	if !o.endsFirst(ctx, preview, activity) {
		return nil
	}

	p, err := resultOf[*wire.AddonPreview](ctx, preview)

	//exhaustive:enforce
	switch o.judge(f, p, err) {
	case runGiveWay:
		if st.kind == runningHook && o.state.onlyDropsPostHooks(p) {
			return &finishAs{p}
		}

		return o.supersededBy(o.state.jobOf(o.claimed, p))
	case runOn:
	case runStop, runRestartStep: // checkSignals has handled these
	case runRollBack, runReplan: // f lacks their facts
	}

	if o.state.Sync == nil {
		return o.showSource(ctx, p, err)
	}

	return o.publishProgress(ctx, o.state.Stored.Health)
}

// awaitChance waits for the activity or a signal, or until the candidate, if there is one, may be able to take over.
func (o *execution) awaitChance(ctx workflow.Context, activity workflow.Future, st step) error {
	beside, cancel := workflow.WithCancel(ctx)
	defer cancel()

	chance := o.nextChance(beside, st)
	if !o.endsFirst(ctx, cmp.Or(chance, activity), activity) {
		return nil
	}

	o.noteChange()

	// A poll ends at once if the history is full, so another operation must take over the wait.
	return o.requireHistory(ctx)
}

// nextChance starts the poll or the timer after which the candidate may be able to take over. It is nil if there is none.
func (o *execution) nextChance(ctx workflow.Context, st step) workflow.Future {
	safe := o.runningSync(ctx, st, o.claimed).point().safe

	switch next := o.Next; {
	case next == nil:
	case next.Generation == 0:
		return workflow.NewTimerWithOptions(ctx, candidateTimeout, workflow.TimerOptions{Summary: "wait before the source is checked again"})
	case safe && next.stop != nil && next.stop.holds != nil:
		return o.pollHolds(ctx, *next.stop.holds)
	case st.kind == runningHook:
		return o.pollHolds(ctx, wire.AddonHolds{Hook: cmp.Or(o.claimed.Hook, wire.AddonHold{Reason: wire.HookNone})})
	case st.kind == writing && !safe:
		return workflow.NewTimerWithOptions(ctx, st.blockedAt.Sub(workflow.Now(ctx)), workflow.TimerOptions{Summary: "wait before a write counts as blocked"})
	}

	return nil
}

// endsFirst waits for event. It returns false if the activity ends, a signal arrives or the operation is canceled first.
func (o *execution) endsFirst(ctx workflow.Context, event, activity workflow.Future) bool {
	for selector := o.selector(ctx, activity, event); !event.IsReady(); selector.Select(ctx) {
		if activity.IsReady() || o.dirty || ctx.Err() != nil {
			return false
		}
	}

	return !activity.IsReady()
}

// yieldBeforeWrites lets a candidate take over from a sync that has not begun to write.
func (o *execution) yieldBeforeWrites(ctx workflow.Context) error {
	if o.Kind != jobApply || o.state.Sync.Writing {
		return nil
	}

	if err := o.checkSignals(ctx, step{kind: betweenSteps}, o.claimed); err != nil || (!o.previewDue && o.Next == nil && !o.lacksApproval()) {
		return err
	}

	// The status must show that the last hook has finished, or the Addon's workflow would resume the sync.
	if err := o.checkpoint(ctx); err != nil {
		return err
	}

	if err := o.readAddon(ctx); err != nil {
		return err
	}

	p, err := resultOf[*wire.AddonPreview](ctx, o.previewCandidate(ctx, candidateTimeout))

	f := o.runningSync(ctx, step{kind: betweenSteps}, o.claimed)
	f.lacksApproval = o.lacksApproval()

	//exhaustive:enforce
	switch o.judge(f, p, err) {
	case runGiveWay:
		return o.supersededBy(o.state.jobOf(o.claimed, p))
	case runReplan:
		return errOutdated
	case runOn:
	case runStop, runRestartStep: // readAddon has handled these
	case runRollBack: // nothing has failed
	}

	// The writes would outdate the plan before anyone could approve it.
	o.withdrawOffer()

	return nil
}

// withdrawOffer makes a candidate whose plan is offered wait for the next safe point instead.
func (o *execution) withdrawOffer() {
	if o.Next != nil && o.Next.Offer != nil {
		o.Next.awaitSync("")
	}
}

// lacksApproval reports whether a person has set manualSync since a sync without an approver began.
func (o *execution) lacksApproval() bool {
	return o.state.Sync.Approver == (wire.Approver{}) && o.state.needsApproval(o.claimed, o.Plan) && !o.state.needsApproval(o.decided, o.Plan)
}

// readAddon reads the Addon between two steps. It returns a stoppedError if a person has intervened.
func (o *execution) readAddon(ctx workflow.Context) error {
	o.outdateClaim()

	return o.checkSignals(ctx, step{kind: betweenSteps}, o.claimed)
}

func (o *execution) previewCandidate(ctx workflow.Context, limit time.Duration) workflow.Future {
	ctx = workflow.WithScheduleToCloseTimeout(withPreviewOptions(ctx, "check the source for a newer change"), limit)

	return workflow.ExecuteActivity(ctx, wire.ActivityAddonPreview, wire.AddonPreviewInput{Addon: o.addon, Generation: o.claimed.Generation})
}

// judge sets o.Next from the result of a preview of the source, and decides with that candidate.
func (o *execution) judge(f runningSync, p *wire.AddonPreview, err error) runningAction {
	// An edit that renders the same content, such as a new title, is served by this operation.
	if err == nil && subjectOfPlan(p) == o.op.Subject {
		o.generation = o.claimed.Generation
		o.inputs = o.claimed.Inputs
		o.resourceVersion = o.claimed.ResourceVersion
	} else {
		f.next = o.state.candidateOf(f.claim, f.point(), p, err)
	}

	action := decideRunning(f)
	o.previewDue = false
	o.Next = f.next
	o.gaveWay = action == runGiveWay

	return action
}
