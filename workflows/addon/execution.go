package addon

import (
	"errors"
	"fmt"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// errNextJob means that the operation has taken another job for the same subject, and runs its steps again.
var errNextJob = errors.New("the operation has another job")

// handsOverSuccessor is the plan version from which a waiting operation returns the sync that supersedes it. In earlier
// versions, the Addon's workflow previews that change again.
const handsOverSuccessor = 14

// execution is the inside of an operation.
type execution struct {
	*run
	job

	// decided is the claim that the job was decided on, whereas run.claimed has the latest settings.
	decided wire.AddonClaim
	// generation, inputs and resourceVersion identify the newest spec that is known to have the operation's content.
	generation      int64
	inputs          string
	resourceVersion string
	hooks           []wire.AddonHook
	// previewDue is true if the source may have changed since its last preview.
	previewDue bool
	// gaveWay is true if the last preview found a candidate that takes over.
	gaveWay bool
	// hookInput is that of the running hook, or nil.
	hookInput *wire.AddonHookInput
	// replans counts the plans of this attempt that changed objects have outdated.
	replans int
	// awaitedHealth is true once the operation has begun to wait for its release's health.
	awaitedHealth bool
	// replaced is true if the operation has stopped for a change that replaces its release.
	replaced bool
	// successor is the sync that has superseded the operation, if the Addon's workflow would have decided on it too.
	successor job
	// writtenBy is the attribution of the writes, if a later commit has skipped the remaining hooks.
	writtenBy wire.AddonAttribution
}

// operate runs the steps of an operation, and hands the state back to the Addon's workflow.
func operate(ctx workflow.Context, in operation.Handover[handover], steps func(*execution) error) (operation.Handover[handover], error) {
	o := &execution{run: newRun(ctx, in.Run.Input)}
	o.op = &in.Record
	o.takeOver(in.Run)
	o.take(in.Run.Job)

	err := errNextJob
	for errors.Is(err, errNextJob) {
		err = o.exit(ctx, o.attempt(ctx, steps))
	}

	outcome := o.outcome(err)

	o.inbox.drain(o.run)

	if err != nil && o.successor.Kind != jobApply {
		o.outdateClaim()
	}

	in.Run = o.handOver()
	in.Run.Job = o.successor

	return operation.Close(ctx, o.addon, in, outcome)
}

// take starts work on a job that was decided on the last claim.
func (o *execution) take(j job) {
	o.job = j
	o.gaveWay = false
	o.decided = o.claimed
	o.generation = o.claimed.Generation
	o.inputs = o.claimed.Inputs
	o.resourceVersion = o.claimed.ResourceVersion
	o.hooks = o.claimed.Hooks
	o.previewDue = o.reclaimLater && j.Kind != jobUninstall // a signal arrived during the preview

	// That signal may be a refresh, whose requester waits until the status shows its inputs.
	if o.previewDue {
		o.outdateClaim()
	}

	if j.Plan != nil {
		o.hooks = j.Plan.Hooks
	}

	if j.Next != nil {
		o.generation = o.state.Sync.Generation
		o.reconcileAfterwards()
	}
}

func (o *execution) attempt(ctx workflow.Context, steps func(*execution) error) error {
	switch o.Kind {
	case jobUnplanned:
		return o.reportUnplanned(ctx)
	case jobTest:
		return o.runTests(ctx)
	}

	return steps(o)
}

// awaitJob holds the operation open until it can continue, as for a retry or the tests. Meanwhile it does the work of the
// Addon's workflow, such as correcting drift. It returns errNextJob, a stoppedError, or the error of a cancellation.
// It returns nil if the verdict on the release's health ends the operation.
func (o *execution) awaitJob(ctx workflow.Context) error {
	for !o.endsWithVerdict() {
		o.awaitedHealth = o.awaitedHealth || o.awaitsHealth()

		err := o.pollJob(ctx)
		if _, stopped := errors.AsType[stoppedError](err); stopped || errors.Is(err, errNextJob) {
			return err
		}

		if err := o.reclaim(ctx, err); err != nil {
			return err
		}
	}

	return nil
}

// pollJob handles one signal for awaitJob. It returns nil unless that has brought a job, or has stopped the operation.
func (o *execution) pollJob(ctx workflow.Context) error {
	s := &o.state

	if err := o.requireHistory(ctx); err != nil {
		return err
	}

	if err := o.idle(ctx); err != nil || !o.dirty || o.endsWithVerdict() {
		return err
	}

	switch err := o.claim(ctx); {
	case err != nil:
		return err
	case o.op.Displaced:
		return stoppedError("another workflow has taken over")
	case o.op.Retry && s.Failure == nil:
		return stoppedError("superseded by a newer change")
	}

	j, err := o.nextJob(ctx)

	switch {
	case err != nil:
		return err
	case j.Kind == jobWait && o.outlasts(j):
		return nil
	case j.Kind == jobWait:
		return stoppedError(s.Stored.Message)
	case j.Kind == jobUnplanned, s.subjectOf(j) != o.op.Subject:
		if j.Kind == jobApply && s.Version >= handsOverSuccessor {
			o.successor = j
		}

		return o.supersededBy(j)
	}

	o.take(j)

	return errNextJob
}

// outlasts reports whether the operation stays open during a wait, because its retry, its release's
// verdict or its tests follow.
func (o *execution) outlasts(wait job) bool {
	s := &o.state
	awaitsTests := s.Sync == nil && s.Stored.Tests.Result == wire.TestsPending && s.Stored.AppliedHash == o.op.Subject

	return (wait.retries && o.op.Retry) || o.awaitsHealth() || (awaitsTests && !o.claimed.Suspended && o.op.Failure == "")
}

// requireHistory ends an operation whose history is full. The Addon's workflow resumes the work in a new one.
func (o *execution) requireHistory(ctx workflow.Context) error {
	if loop.HistoryFull(ctx) {
		return stoppedError("the history is full, so the work resumes in a new operation")
	}

	return nil
}

// supersededBy returns the reason that names the operation's successor.
func (o *execution) supersededBy(j job) stoppedError {
	o.replaced = j.Kind == jobApply || j.Kind == jobWait

	switch j.Kind {
	case jobRelease:
		return "the Addon was deleted"
	case jobWait:
		return stoppedError("superseded by " + j.Plan.Revision + ", which has nothing to apply")
	}

	next := newOperation(&o.state, o.addon, o.claimed, j)

	return stoppedError(fmt.Sprintf("superseded by %s (%s)", wire.OperationID(wire.AddonID(o.addon), next.Type, o.state.Operations+1), next.Summary))
}
