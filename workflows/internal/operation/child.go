package operation

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// Status is how an operation's workflow closes.
type Status string

// The statuses, as Temporal names them.
const (
	Completed Status = "Completed"
	Failed    Status = "Failed"
	Canceled  Status = "Canceled"
)

// Outcome is the end of an operation. The zero value means that the operation continues.
type Outcome struct {
	Status  Status
	Message string
}

// Unfinished returns the outcome of an operation that ends before its goal: Failed if its last attempt failed, and
// otherwise Canceled for the given reason.
func (op *Record) Unfinished(reason string) Outcome {
	if op.Failure != "" {
		return Outcome{Failed, op.Failure}
	}

	return Outcome{Canceled, reason}
}

// Done returns the outcome of an operation that has reached its goal.
func Done(message string) Outcome { return Outcome{Completed, message} }

// Forwarded returns the channel of the signals that the parent forwards. Read it with Receive.
func Forwarded(ctx workflow.Context) workflow.ReceiveChannel {
	return workflow.GetSignalChannel(ctx, signalForwarded)
}

// Receive handles the pending forwarded signals without yielding. If op is nil, as in a parent, it discards them.
func Receive[Signal any](op *Record, forwarded workflow.ReceiveChannel, handle func(Signal)) {
	for forwarded.Len() > 0 {
		var batch []Signal
		if !forwarded.ReceiveAsync(&batch) || op == nil {
			continue
		}

		for _, signal := range batch {
			handle(signal)
		}

		op.Received += len(batch)
	}
}

// Report sends changed progress to the parent, whose search attributes must follow the object's status. It does not wait.
func (op *Record) Report(ctx workflow.Context, progress Progress) {
	if parent := workflow.GetInfo(ctx).ParentWorkflowExecution; parent != nil && progress != op.Reported {
		op.Reported = progress
		workflow.SignalExternalWorkflow(ctx, parent.ID, "", signalProgress, progress)
	}
}

// Close returns the result of an operation's workflow. Without an outcome, the workflow continues as new, unless it
// was canceled.
func Close[Run any, Ref wire.AddonRef | wire.ProxyRef](ctx workflow.Context, object Ref, out Handover[Run], outcome Outcome) (Handover[Run], error) {
	out.Result = outcome.Message
	out.Facts.Add("result", outcome.Message)
	workflow.SetCurrentDetails(ctx, out.Facts.Markdown())

	if outcome.Status == "" {
		ShowClosed(ctx, out.Facts)
	}

	// The parent may have closed, and would otherwise leave the work half done until the next sweep.
	if ctx.Err() != nil {
		detached, _ := workflow.NewDisconnectedContext(ctx)
		options := workflow.ActivityOptions{ScheduleToCloseTimeout: time.Minute, StartToCloseTimeout: 10 * time.Second, Summary: "leave the rest to the object's workflow"}
		_ = workflow.ExecuteActivity(workflow.WithActivityOptions(detached, options), wire.ActivityWake, object).Get(detached, nil) // the sweep is the fallback
	}

	switch {
	case outcome.Status == Completed:
		return out, nil
	case outcome.Status == Failed:
		return out, temporal.NewNonRetryableApplicationError(outcome.Message, failureType, nil, out)
	case outcome.Status == Canceled:
		return out, temporal.NewCanceledError(out)
	case ctx.Err() != nil:
		return out, ctx.Err()
	}

	return out, workflow.NewContinueAsNewError(ctx, out.Type, out)
}
