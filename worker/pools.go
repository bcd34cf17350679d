package worker

import (
	"go.temporal.io/sdk/activity"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/pool"
	"example.com/fairlead/temporal/wire"
	poolworkflow "example.com/fairlead/workflows/pool"
)

// PoolQueue returns the task queue that manages ProxyPools.
func PoolQueue(o pool.Options) Queue {
	return Queue{Name: wire.QueuePools, Register: func(r sdkworker.Registry, recorder *events.Recorder) {
		activities := &pool.Activities{Options: o, Events: recorder}
		r.RegisterWorkflowWithOptions(poolworkflow.Workflow, workflow.RegisterOptions{Name: wire.WorkflowPool})
		r.RegisterActivityWithOptions(activities.Plan, activity.RegisterOptions{Name: wire.ActivityPlanPool})
		for _, name := range pool.Steps() {
			r.RegisterActivityWithOptions(activities.Step, activity.RegisterOptions{Name: name})
		}
	}}
}
