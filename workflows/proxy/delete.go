package proxy

import (
	"cmp"
	"fmt"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
	"example.com/fairlead/workflows/internal/operation"
)

// firstDeletionWait and longestDeletionWait bound how long AwaitDeletion polls before it returns, so that the Delete is repeated.
const (
	firstDeletionWait   = time.Minute
	longestDeletionWait = time.Hour
)

// endedLeasesTimeout is the longest that an API which does not respond delays the removal of the finalizer.
const endedLeasesTimeout = time.Second

// DeleteProxy is the workflow that removes all instances of a Proxy. Afterwards, Workflow removes the finalizer.
func DeleteProxy(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, outcomeOfDeletion, func(ctx workflow.Context, r *run, step Step) error {
		switch step.Kind {
		case Drain: // only if the Proxy remains, as an External one
			return r.drain(ctx, step)
		case Delete:
			return r.deleteInstance(ctx, step)
		case AwaitDeletion:
			return r.waitUntilGone(ctx, step)
		case Publish:
			return r.publish(ctx, step)

		// With the annotation skip-cleanup, this is the only call.
		case Disown:
			return r.disown(ctx, step)
		}

		return r.runStep(ctx, step)
	})
}

// deleteInstance requests the deletion from the provider.
func (r *run) deleteInstance(ctx workflow.Context, step Step) error {
	call := providerCall{activity: wire.ActivityDelete, input: r.instanceInput(step), options: writeOptions(step), interruptible: step.Quiet}

	return r.call(ctx, step, call, func(rec *Record, _ wire.Instance) {
		rec.Deleting = true
		rec.Purged = !step.Retain
		rec.Unresponsive = rec.Unresponsive || step.Unresponsive
	})
}

// waitUntilGone polls the provider until the instance is gone, and no Create can still land.
func (r *run) waitUntilGone(ctx workflow.Context, step Step) error {
	in := r.waitInput(ctx, step, firstDeletionWait, longestDeletionWait)
	call := providerCall{activity: wire.ActivityAwaitDeletion, input: in, options: waitOptions(step), interruptible: true}

	return r.call(ctx, step, call, func(rec *Record, seen wire.Instance) { r.state.recordDeletionWait(rec, seen, workflow.Now(ctx)) })
}

// disown has the provider remove Fairlead's ownership metadata. It gives up early, because it is best effort and delays
// the Proxy's deletion. The timeouts are still long enough to survive a worker restart.
func (r *run) disown(ctx workflow.Context, step Step) error {
	options := callOptions(step)
	options.ScheduleToStartTimeout = 45 * time.Second
	options.ScheduleToCloseTimeout = 75 * time.Second

	call := providerCall{activity: wire.ActivityDisown, input: r.instanceInput(step), options: options}

	return r.call(ctx, step, call, func(rec *Record, _ wire.Instance) { rec.Disowned = true })
}

// endedLeases returns the part of a deletion's result that counts the leases it has ended, or "" if that is not known.
func (r *run) endedLeases(ctx workflow.Context) string {
	if !r.claimed.Deleting {
		return ""
	}

	var ended wire.EndedLeases

	err := loop.Once(ctx, wire.ActivityEndedLeases, r.proxy, "count the ended leases", endedLeasesTimeout).Get(ctx, &ended)

	switch {
	case err != nil || !ended.Known:
		return ""
	case ended.Count == 1:
		return "; 1 lease was ended"
	}

	return fmt.Sprintf("; %d leases were ended", ended.Count)
}

// startsDeletion reports whether the Proxy must have no instance.
func startsDeletion(want wire.Claim) bool { return want.Deleting || want.External }

func describeDeletion(want wire.Claim, v decision) (op operation.Record, reason string) {
	op = operation.Record{Type: wire.WorkflowProxyDelete, Summary: "Delete"}

	if want.Deleting {
		return op, cmp.Or(want.DeletedBecause, "the Proxy was deleted")
	}

	return op, v.msg.text
}

// outcomeOfDeletion completes a deletion once every instance is gone or abandoned.
func outcomeOfDeletion(op *operation.Record, s *State, want wire.Claim, next Step) operation.Outcome {
	var result string

	switch {
	case len(s.Ledger) == 0:
		result = "all instances were deleted"
	case next.Kind == RemoveFinalizer:
		result = "the instances were abandoned, as the annotation " + wire.AnnotationSkipCleanup + " requests"
	}

	return outcomeOf(op, s, want, next, result)
}

func decideDeleting(s State, want wire.Claim, now time.Time) decision {
	if want.SkipCleanup {
		return decideAbandon(s, want)
	}

	if len(s.Ledger) == 0 {
		return decision{wire.PhaseDeleting, wire.ReasonDeleting, message{}, Step{Kind: RemoveFinalizer}}
	}
	r := &s.Ledger[0]

	v := decision{wire.PhaseDeleting, wire.ReasonDeleting, s.withDeletionWait(r, newMessage(msgDeleting, r.Name), now), removalStep(s, r)}
	switch {
	case s.LastFailure != nil:
		v.reason = reasonOf(s.LastFailure)
		v.msg = s.LastFailure.message()
	case v.step.Kind == Delete && s.providerMissing(r, want):
		// Report the missing provider only until Delete succeeds. The call can still succeed on another worker,
		// whose providers file may have this provider.
		v.reason = wire.ReasonUnavailable
		v.msg = newMessage(msgProviderMissing, r.Name, r.Provider)
		v.step.Quiet = true
	}

	return v
}

// decideAbandon removes the finalizer without deleting the instances. It first tries to remove their ownership
// metadata, so that a sweep does not delete them as orphans.
func decideAbandon(s State, want wire.Claim) decision {
	v := decision{wire.PhaseDeleting, wire.ReasonDeleting, newMessage(msgAbandoning), Step{Kind: RemoveFinalizer}}
	for i := range s.Ledger {
		if r := &s.Ledger[i]; !r.Disowned && !s.providerMissing(r, want) {
			v.step = Step{Kind: Disown, Entry: r.Entry}
			break
		}
	}

	return v
}

// removalStep returns the next step to remove an instance. The first step is Delete. Once the provider has
// accepted the deletion, the step is AwaitDeletion, which waits until the instance is gone. If no instance was ever
// created for the record (r.Unused), the only step is RemoveEntry, which drops the record.
func removalStep(s State, r *Record) Step {
	if r.Unused {
		return step(s, RemoveEntry, r)
	}

	if r.Fresh {
		// The AwaitDeletion step does not confirm a deletion before AttemptUntil, because a Create may be running until
		// then. r.Fresh means that AttemptUntil was set for a Create that has not been sent, so there is no need
		// to wait that long. Wait only until LostUntil, the deadline of earlier Create calls whose result never
		// arrived.
		unsent := *r
		unsent.AttemptUntil = r.LostUntil
		r = &unsent
	}

	if r.Deleting {
		return step(s, AwaitDeletion, r)
	}

	return step(s, Delete, r)
}

// withDeletionWait appends to msg what a slow deletion is waiting for.
func (s *State) withDeletionWait(r *Record, msg message, now time.Time) message {
	switch {
	case r.Deleting && s.attemptUntil(r).After(now):
		return msg.join("; ", newMessage(msgCreateInFlight, timeOfDay(s.attemptUntil(r))))
	case r.Waits > 0 && r.Sent:
		return msg.join("; ", newMessage(msgStillExists, r.Seen.Message))
	}

	return msg
}

// attemptUntil returns the time until which a Create attempt for r may be running. Such an attempt could recreate
// the instance, so the deletion of r is not confirmed before then. If the next Create has not been sent yet
// (r.Fresh), only earlier attempts count, and their deadline is LostUntil.
func (s *State) attemptUntil(r *Record) time.Time {
	if r.Fresh {
		return r.LostUntil
	}
	return r.AttemptUntil
}
