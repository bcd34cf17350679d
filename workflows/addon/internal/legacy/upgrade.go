package legacy

import (
	"fmt"

	"go.temporal.io/sdk/workflow"
)

// successor is the plan version that a run continues as.
const successor = 10

// upgrades reports whether the Addon's workflow leaves its remaining work to a run of the successor version.
func (r *run) upgrades(ctx workflow.Context) bool {
	// The sender of a request can be found only in this run's history, and only this loop can publish its results.
	unwritten := len(r.syncRequests) > 0 || r.interrupted != nil || r.state.Work.Ended != nil || len(r.state.Work.Ran) > 0
	if r.upgrading || r.op != nil || unwritten {
		return r.upgrading
	}

	// GetVersion repeats its first answer for a change ID. With a single ID, a run that has passed this point under
	// an earlier release would never upgrade.
	r.upgradePoints++
	r.upgrading = workflow.GetVersion(ctx, fmt.Sprint("plan-10-", r.upgradePoints), workflow.DefaultVersion, 1) == 1

	return r.upgrading
}

// continueAsNew ends the run. The next one reconciles if a signal has not been acted on.
func (r *run) continueAsNew(ctx workflow.Context) error {
	next := Input{Addon: r.addon, Version: successor, Asks: r.requestsToCarry(ctx), Drifted: r.drifted}
	next.Dirty = r.dirty || r.healthChanged || r.health != nil

	if !r.neverClaimed {
		r.state.Work = Work{}
		next.State = &r.state
	}

	return workflow.NewContinueAsNewError(ctx, workflow.GetInfo(ctx).WorkflowType.Name, next)
}
