package addon

import (
	"encoding/json"
	"fmt"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/workflows/addon/internal/legacy"
	"example.com/fairlead/workflows/internal/operation"
)

// Version is the plan version of new runs: the version of the workflow logic that they follow and replay with.
// An idle run moves up to it when it wakes. The package internal/legacy runs the versions up to 9.
//
// Any change to the steps, or to a status, needs a new behavior below.
const Version = 13

// Oldest is the plan version of the previous release. A run that began with an earlier one is restarted.
const Oldest = 12

// behavior is a change to the workflow logic. Its value is the first plan version that has it.
type behavior int

const (
	// passesOnHealthCheck makes a change inherit the health check of the upgrade that it supersedes.
	passesOnHealthCheck behavior = 11
	// storesHealthTimeout moves the deadline of a health wait for any edit of its timeout, and not only during a check.
	storesHealthTimeout behavior = 11
	// retainsHookStart moves the deadline of a running hook for an edit of its timeout, instead of starting it again.
	retainsHookStart behavior = 11
	// showsStuckHooks publishes why the pods of a hook do not run.
	showsStuckHooks behavior = 11
	// followsSourceDuringTests also publishes a revert, or an edit that cannot be planned, while the tests run.
	followsSourceDuringTests behavior = 11
	// storesStopCause records a blocked write or a revert as a sync's StopCause, instead of its Failure.
	storesStopCause behavior = 11
	// storesRetained records in the status which objects an uninstall has retained.
	storesRetained behavior = 11
	// boundsDiscardedPlans defers heals during a preview if a heal has outdated the previous one.
	boundsDiscardedPlans behavior = 11
	// quotesCause retains the end of a failure that a status quotes, where its cause is.
	quotesCause behavior = 12
	// listsUncorrectable records in the status which objects differ from the source in immutable fields.
	listsUncorrectable behavior = 12
	// finishesWithoutHooks lets a sync finish as the change that skips its post hooks, instead of being superseded by it.
	finishesWithoutHooks behavior = 12
	// resumesPredecessor returns to an unchecked upgrade if the change that superseded it stops before its first write.
	resumesPredecessor behavior = 12
	// withdrawsOutdatedOffer removes the plan that was offered beside blocked writes, once they have finished.
	withdrawsOutdatedOffer behavior = 12
	// requiresHash keeps a request without a hash from approving a plan that could lose data, and makes a postponed prune
	// wait for approval if it is harmful.
	requiresHash behavior = 13
	// repeatsPreview previews a candidate again if its preview has ended without a result, as in an outage.
	repeatsPreview behavior = 13
)

// has reports whether the run's plan version includes b.
func (s *State) has(b behavior) bool { return s.Version >= int(b) }

// upgrade moves a run to the current plan version before a reconcile.
func (r *run) upgrade(ctx workflow.Context) {
	// GetVersion repeats its first answer for a change ID. With a single ID, a run that has reconciled under an earlier
	// release, such as one with a held plan, would never upgrade.
	for r.state.Version < Version {
		r.upgradePoints++

		if workflow.GetVersion(ctx, fmt.Sprintf("plan-%d-%d", r.state.Version+1, r.upgradePoints), workflow.DefaultVersion, 1) != 1 {
			return
		}

		r.state.Version++
	}
}

func isLegacy(in Input) bool { return in.Version <= legacy.Version }

func legacyWorkflow(ctx workflow.Context, in Input) error {
	return legacy.Workflow(ctx, convert[legacy.Input](in))
}

func legacyOperation(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	out, err := legacy.Operation(ctx, convert[operation.Handover[legacy.Handover]](in))

	return convert[operation.Handover[handover]](out), err
}

// convert copies between a type of this package and its counterpart in legacy. Both describe the same JSON in a
// workflow's history, so the conversion cannot fail.
//
//workflowcheck:ignore the types have no maps, and the encoder's caches do not affect its output
func convert[To, From any](from From) (to To) {
	data, _ := json.Marshal(from)
	_ = json.Unmarshal(data, &to)

	return to
}
