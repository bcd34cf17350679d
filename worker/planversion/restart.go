package planversion

import (
	"context"
	"errors"
	"fmt"
	"strings"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/temporal/wire"
)

// restart terminates an object's workflow and its operation, either of which is run, and starts the workflow again. Each
// termination names its run, so that it cannot hit one that another worker has just started.
func (r *Repairer) restart(ctx context.Context, run *workflowservice.DescribeWorkflowExecutionResponse, n need) error {
	if err := r.pace.Wait(ctx); err != nil {
		return err
	}

	kind := kinds[n.queue]
	reason := fmt.Sprintf("it used plan version %d, and the workers support only %d to %d", n.version, kind.oldest, kind.newest)

	object := run.GetWorkflowExecutionInfo().GetParentExecution()
	if object == nil {
		object = run.GetWorkflowExecutionInfo().GetExecution()
	}

	// The object's workflow goes first. Otherwise it would get a task for the end of its operation.
	err := r.Temporal.TerminateWorkflow(ctx, object.GetWorkflowId(), object.GetRunId(), reason)
	if err != nil && !isNotFound(err) {
		return err
	}

	terminated := err == nil
	entry, uid := entryOf(kind, object.GetWorkflowId())

	if terminated {
		r.report(entry, n, reason)
	}

	finish := func(ctx context.Context) error {
		if err := r.terminateOperations(ctx, run, reason); err != nil {
			return err
		}

		switch kind.workflow {
		case wire.WorkflowProxy:
			return r.Starter.Changed(ctx, wire.ProxyRef{Namespace: entry.Namespace, Name: entry.Name, UID: uid})
		case wire.WorkflowAddon:
			addon := wire.AddonRef{Name: entry.Name, UID: uid}
			if err := r.Starter.AddonChanged(ctx, addon); err != nil || !terminated {
				return err
			}

			return r.refuseUnwritten(ctx, kind, object, addon)
		}

		return nil
	}

	// The run is closed now, so no later check would find what is left to do.
	err = finish(ctx)
	if err != nil {
		r.unfinished[run.GetWorkflowExecutionInfo().GetExecution().GetWorkflowId()] = finish
	}

	return err
}

// terminateOperations terminates run and its children. An operation that cannot replay its cancellation would otherwise
// keep retrying its activity, and could create an instance after the new run has given up on it.
func (r *Repairer) terminateOperations(ctx context.Context, run *workflowservice.DescribeWorkflowExecutionResponse, reason string) error {
	own := run.GetWorkflowExecutionInfo().GetExecution()

	operations := map[string]string{own.GetWorkflowId(): own.GetRunId()}
	for _, child := range run.GetPendingChildren() {
		operations[child.GetWorkflowId()] = child.GetRunId()
	}

	for id, runID := range operations {
		if err := r.Temporal.TerminateWorkflow(ctx, id, runID, reason); err != nil && !isNotFound(err) {
			return err
		}

		r.Suspects.Forget(id)
	}

	return nil
}

// report records a restart. Those after an upgrade are only counted, because there is one for nearly every object.
func (r *Repairer) report(entry api.Activity, n need, reason string) {
	if n.isOlder() {
		r.migrated++

		return
	}

	entry.Message = "restarted the workflow from the object's status after a downgrade, because " + reason
	r.Record(entry)
	r.Log.Warn("restarting a workflow", "workflow", entry.Workflow, "reason", reason)
}

// refuseUnwritten reports the sync requests that were lost with a terminated run. They are not passed on, because one
// without a hash could approve a plan that its sender has not seen.
func (r *Repairer) refuseUnwritten(ctx context.Context, kind objectKind, run *commonpb.WorkflowExecution, addon wire.AddonRef) error {
	h, err := readHistory(ctx, r.Temporal, kind, run)
	if err != nil || h.unwritten == 0 {
		return err
	}

	return r.RefuseSync(ctx, addon, "a sync request was not read before the workflow was restarted for another release of Fairlead; review the plan, and send it again")
}

// entryOf returns a timeline entry about the object that a workflow ID names, and the object's UID. The ID is
// KIND/NAME/UID or KIND/NAMESPACE/NAME/UID.
func entryOf(kind objectKind, id string) (entry api.Activity, uid string) {
	entry = api.Activity{Action: api.ActionWarning, Kind: kind.name, Workflow: id}

	switch parts := strings.Split(id, "/"); len(parts) {
	case 3:
		entry.Name = parts[1]
		uid = parts[2]
	case 4:
		entry.Namespace = parts[1]
		entry.Name = parts[2]
		uid = parts[3]
	}

	return entry, uid
}

// isNotFound reports whether a run does not exist, or has closed.
func isNotFound(err error) bool { return errors.As(err, new(*serviceerror.NotFound)) }
