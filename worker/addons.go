package worker

import (
	"context"

	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/activities/addon"
	"example.com/fairlead/activities/events"
	"example.com/fairlead/temporal/wire"
	workflows "example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/addon/diff"
	"example.com/fairlead/workflows/sweep"
)

// maxAddonActivities limits concurrent activities on the main add-on task queue. A preview or apply dry-runs or
// writes a whole set of objects, so a thousand at once would overload the API server.
const maxAddonActivities = 16

// maxAddonWorkflowTasks limits concurrent workflow tasks, and so the claims and status writes that they run as local
// activities. A task runs one at a time, so with the same limit none spends its timeout waiting for a slot.
const maxAddonWorkflowTasks = 32

// AddonOptions configure the add-on workers.
type AddonOptions struct {
	// Activities implements the add-on activities. The worker sets its Events field.
	Activities addon.Activities
	Sweep      *addon.Sweep
}

// addonWorkers returns the add-on workers by task queue: the main one, and one for activities that mostly wait.
func addonWorkers(o Options, recorder *events.Recorder) map[string]sdkworker.Worker {
	acts := o.Addons.Activities
	acts.Events = recorder
	options := addonWorkerOptions(o, wire.QueueAddons)
	options.MaxConcurrentActivityExecutionSize = maxAddonActivities
	options.MaxConcurrentWorkflowTaskExecutionSize = maxAddonWorkflowTasks
	options.MaxConcurrentLocalActivityExecutionSize = maxAddonWorkflowTasks
	w := sdkworker.New(o.Temporal, wire.QueueAddons, options)
	w.RegisterWorkflowWithOptions(workflows.Workflow, workflow.RegisterOptions{Name: wire.WorkflowAddon})
	w.RegisterWorkflowWithOptions(sweep.Addons, workflow.RegisterOptions{Name: wire.WorkflowAddonSweep})
	w.RegisterWorkflowWithOptions(diff.Preview, workflow.RegisterOptions{Name: wire.WorkflowAddonDiff})
	registerAddonOperations(w, o)
	register(w, wire.ActivityAddonClaim, acts.Claim)
	register(w, wire.ActivityAddonPreview, acts.Preview)
	register(w, wire.ActivityAddonPublish, acts.Publish)
	registerStep(w, wire.ActivityAddonApply, acts.Apply, func(r wire.AddonApplied) string { return r.Failed })
	register(w, wire.ActivityAddonRelease, acts.Release)
	register(w, wire.ActivityAddonEject, acts.EjectToHelm)
	register(w, wire.ActivityAddonRequestSync, acts.AskForSync)
	register(w, wire.ActivitySweepAddons, andUnstarted(o, wire.AddonOperations(), o.Addons.Sweep.SweepAddons))

	waiting := wire.WaitsOf(wire.QueueAddons)
	waits := newActivityWorker(o, waiting, addonWorkerOptions(o, waiting))
	register(waits, wire.ActivityAddonRequestSync, acts.AskForSync)
	register(waits, wire.ActivityAddonHold, acts.AwaitHold)
	registerStep(waits, wire.ActivityAddonHook, acts.RunHook, func(r wire.AddonHookResult) string { return r.Failed })
	registerStep(waits, wire.ActivityAddonVerify, acts.VerifyUpgrade, unhealthy)
	register(waits, wire.ActivityAddonAwaitHealth, acts.AwaitHealth)
	registerStep(waits, wire.ActivityAddonTest, acts.RunTests, func(r wire.AddonTested) string { return r.Failed })
	cleanUpHooks := func(ctx context.Context, in wire.AddonCleanUpHooksInput) (struct{}, error) {
		return struct{}{}, acts.CleanUpHooks(ctx, in)
	}
	registerStep(waits, wire.ActivityAddonCleanUpHooks, cleanUpHooks, func(struct{}) string { return "" })
	registerStep(waits, wire.ActivityAddonRemove, acts.RemoveObjects, func(r wire.AddonRemoved) string { return r.Failed })
	// Heal corrects drift, and must work while an add-on's git or chart repository is unreachable. It runs on this
	// queue, because previews that hang on such a repository can fill every slot of the main queue.
	register(waits, wire.ActivityAddonHeal, acts.Heal)
	return map[string]sdkworker.Worker{wire.QueueAddons: w, waiting: waits}
}

// addonWorkerOptions returns worker options that send every heartbeat, so that an activity learns of its
// cancellation quickly. By default, the SDK holds heartbeats back for 80% of the heartbeat timeout.
//
// The extra heartbeats cost little: an add-on runs at most two heartbeating activities at a time, and none while
// it is idle.
func addonWorkerOptions(o Options, name string) sdkworker.Options {
	options := workerOptions(o, name)
	options.MaxHeartbeatThrottleInterval = addon.PulseEvery
	return options
}
