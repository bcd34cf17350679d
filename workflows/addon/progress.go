package addon

import (
	"cmp"
	"fmt"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// checkpoint publishes the steps that have finished since the last status, so that a resumed operation skips them.
func (o *execution) checkpoint(ctx workflow.Context) error {
	if sameSync(o.state.Sync, o.state.Stored.Sync) {
		return nil
	}

	return o.publishProgress(ctx, o.state.Stored.Health)
}

func (o *execution) publishProgress(ctx workflow.Context, health wire.AddonHealth) error {
	status, render := o.progress(o.state.Sync, o.describeProgress(o.state.Sync))
	status.Health = healthOf(health)

	return o.publish(ctx, status, render)
}

// progress returns the status of the running operation, and the digest of the render that it describes.
func (o *execution) progress(sync *wire.AddonSync, message string) (status wire.AddonStatus, render string) {
	status = o.state.status(o.observed(), wire.AddonSyncing, message)
	status.Sync = cloneSync(sync)
	clearCandidate(status.Sync)

	if o.Kind == jobUninstall {
		status.Phase = wire.AddonUninstalling

		return status, ""
	}

	// A status of an older generation cannot show another plan while a sync request is pending.
	if o.generation != o.claimed.Generation {
		status.AppliedSyncRequest = max(status.AppliedSyncRequest, o.claimed.SyncRequest)
	}

	status, render = o.state.beside(o.claimed, o.state.withPlan(status, o.Plan), o.Next)

	return status, cmp.Or(render, o.render())
}

// observed returns the last claim, with the generation and the inputs that the operation acts on. Dependents trust a
// generation that is Synced, so the operation must not report that of a candidate.
func (o *execution) observed() wire.AddonClaim {
	c := o.claimed
	c.Generation = o.generation
	c.Inputs = o.inputs
	c.ResourceVersion = o.resourceVersion

	return c
}

// render returns the digest of the render that the operation's statuses describe, or "". The clusters that follow this
// one take it for the source's render, which that of a prune after a rollback is not.
func (o *execution) render() string {
	if o.Plan == nil || prunesAfterRollback(o.Plan) {
		return ""
	}

	return o.Plan.Render
}

func (o *execution) describeProgress(sync *wire.AddonSync) string {
	c := o.claimed

	switch {
	case o.Kind == jobUninstall && c.Dependents != "":
		return o.progressMessage(sync, "deleting the add-on's objects, which are needed by "+c.Dependents)
	case o.Kind == jobUninstall:
		return o.progressMessage(sync, "deleting the add-on's objects")
	case sync.HealthyBy != 0 && sync.DefersPostSync && !remediates(c, sync):
		return fmt.Sprintf("waiting for %s to become healthy before its PostSync hook runs", sync.Revision)
	case sync.HealthyBy != 0:
		deadline := time.Unix(sync.HealthyBy, 0).UTC().Format(time.RFC3339)

		return fmt.Sprintf("waiting for %s to become healthy; rolling back to revision %d at %s otherwise", sync.Revision, c.LastHealthy, deadline)
	}

	return o.progressMessage(sync, o.Plan.Summary)
}

// progressMessage describes what remains of a sync or an uninstall: the next hook, if any, and the changes to the
// objects.
func (o *execution) progressMessage(sync *wire.AddonSync, changes string) string {
	s := &o.state
	hooks := o.hooks
	text := changes
	done := sync.Pre + sync.Post

	if sync.Applied {
		text = fmt.Sprintf("%d hooks have run", done)
	}

	if done < len(hooks) {
		next := hooks[done]
		hook := fmt.Sprintf("hook %d of %d, %s %s %s", done+1, len(hooks), next.Event, next.Kind, next.Name) + o.describeStuckHook()

		switch {
		case changes == "", sync.Applied && !isPreEvent(next.Event):
			text = hook
		case isPreEvent(next.Event):
			text = hook + "; then " + changes
		default:
			text = changes + "; then " + hook
		}
	}

	if s.Failure != nil {
		text = fmt.Sprintf("try %d: %s", s.Failure.Count+1, text)
	}

	return asRollback(o.Plan, text)
}
