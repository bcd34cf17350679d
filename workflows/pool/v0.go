package pool

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// runV0 is the workflow logic that precedes Version 1. It reconciles once, in a single activity. It is needed to
// replay runs whose history records no version.
func runV0(ctx workflow.Context, in Input, changed workflow.ReceiveChannel) error {
	activity, cancel := workflow.WithCancel(workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		Summary:             "reconcile " + in.Pool.String(),
		StartToCloseTimeout: 2 * time.Minute,
		WaitForCancellation: true,
		RetryPolicy:         &temporal.RetryPolicy{InitialInterval: time.Second, MaximumInterval: 30 * time.Second},
	}))
	future := workflow.ExecuteActivity(activity, wire.ActivityReconcilePool, in.Pool)
	if err := workflow.Await(ctx, func() bool { return future.IsReady() || changed.Len() > 0 }); err != nil {
		return err
	}
	cancel()
	var result wire.PoolResult
	err := future.Get(ctx, &result)
	signaled := drain(changed)
	if result.Gone || ctx.Err() != nil {
		return ctx.Err()
	}
	in.Idle = !signaled && err == nil && result == wire.PoolResult{}
	return workflow.NewContinueAsNewError(ctx, wire.WorkflowPool, in)
}
