package downgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"k8s.io/apimachinery/pkg/util/wait"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/temporal/wire"
)

const (
	checkInterval = 10 * time.Second
	// runTimeout limits the calls for one run.
	runTimeout = 30 * time.Second
	// quietPeriod is how long no newer worker may have polled. Temporal notes when a poll begins, and holds an idle one open
	// for a minute, so the period is a little longer.
	quietPeriod = 70 * time.Second
)

// Suspects has the workflows whose task Temporal has retried on this process.
type Suspects interface {
	IDs() []string
	Forget(id string)
}

// Starter starts the workflows of objects. The watcher starts those of pools and GitSyncs within a minute.
type Starter interface {
	Changed(context.Context, wire.ProxyRef) error
	AddonChanged(context.Context, wire.AddonRef) error
}

// Repairer restarts the runs that no worker supports any longer. Every worker runs one.
type Repairer struct {
	Suspects Suspects
	Temporal temporalclient.Client
	Starter  Starter
	// Record adds an entry to the timeline.
	Record func(api.Activity)
	Now    func() time.Time
	Log    *slog.Logger

	polls map[need]lastPoll
}

// need is what a run requires of a worker.
type need struct {
	queue   string
	version int
}

// lastPoll is the latest poll by a worker that meets a need. at is by Temporal's clock, which may differ from ours.
type lastPoll struct {
	at, noticed time.Time
}

// Run checks periodically until ctx is canceled.
func (r *Repairer) Run(ctx context.Context) error {
	failing := false

	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := r.Check(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			r.Log.Warn("cannot check for workflows of a newer release; retrying", "error", err)
		}

		failing = err != nil
	}, checkInterval)

	return nil
}

// Check restarts the suspects that are due. It returns the last error, and must not be called concurrently.
func (r *Repairer) Check(ctx context.Context) (problem error) {
	for _, id := range r.Suspects.IDs() {
		// Another worker may have been faster.
		if err := r.check(ctx, id); err != nil && !isNotFound(err) {
			problem = fmt.Errorf("workflow %s: %w", id, err)
		}
	}

	return problem
}

func (r *Repairer) check(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()

	described, err := r.Temporal.DescribeWorkflow(ctx, id, "")
	if err != nil || described.RawResponse.GetPendingWorkflowTask() == nil {
		return err
	}

	run := described.RawResponse
	queue := run.GetExecutionConfig().GetTaskQueue().GetName()

	kind, versioned := kinds[queue]
	if !versioned || !strings.HasPrefix(id, kind.idPrefix) {
		return nil
	}

	version, err := r.versionOfRun(ctx, id, run.GetWorkflowExecutionInfo().GetExecution().GetRunId())
	if err != nil || version <= kind.version {
		return err
	}

	if gone, err := r.workersAreGone(ctx, need{queue, version}); err != nil || !gone {
		return err
	}

	return r.restart(ctx, run, kind, fmt.Sprintf("it used plan version %d, and after a downgrade the workers support only %d", version, kind.version))
}

func (r *Repairer) versionOfRun(ctx context.Context, id, runID string) (version int, err error) {
	for events := r.Temporal.GetWorkflowHistory(ctx, id, runID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); events.HasNext(); {
		e, err := events.Next()
		if err != nil {
			return 0, err
		}

		version = max(version, versionOfEvent(e))
	}

	return version, nil
}

// workersAreGone reports whether no worker that meets a need has polled for quietPeriod. The period starts with the first
// call at the earliest, because Temporal forgets the pollers when it restarts.
func (r *Repairer) workersAreGone(ctx context.Context, n need) (bool, error) {
	queue, err := r.Temporal.DescribeTaskQueue(ctx, n.queue, enumspb.TASK_QUEUE_TYPE_WORKFLOW)
	if err != nil {
		return false, err
	}

	last, known := r.polls[n]
	if !known {
		last.noticed = r.Now()
	}

	for _, poller := range queue.GetPollers() {
		if at := poller.GetLastAccessTime().AsTime(); versionOfWorker(poller.GetIdentity()) >= n.version && at.After(last.at) {
			last = lastPoll{at: at, noticed: r.Now()}
		}
	}

	if r.polls == nil {
		r.polls = map[need]lastPoll{}
	}

	r.polls[n] = last

	return r.Now().Sub(last.noticed) >= quietPeriod, nil
}

// restart terminates an object's workflow and its operation, either of which is run, and starts the workflow again. Each
// termination names its run, so that it cannot hit one that another worker has just started.
func (r *Repairer) restart(ctx context.Context, run *workflowservice.DescribeWorkflowExecutionResponse, kind objectKind, reason string) error {
	stalled := run.GetWorkflowExecutionInfo().GetExecution()

	object := run.GetWorkflowExecutionInfo().GetParentExecution()
	if object == nil {
		object = stalled
	}

	// The object's workflow goes first. Otherwise it would get a task for the end of its operation.
	err := r.Temporal.TerminateWorkflow(ctx, object.GetWorkflowId(), object.GetRunId(), reason)
	if err != nil && !isNotFound(err) {
		return err
	}

	entry, uid := entryOf(kind, object.GetWorkflowId())
	if err == nil {
		entry.Message = "restarted the workflow from the object's status, because " + reason
		r.Record(entry)
		r.Log.Warn("restarting a workflow", "workflow", object.GetWorkflowId(), "reason", reason)
	}

	operations := map[string]string{stalled.GetWorkflowId(): stalled.GetRunId()}
	for _, child := range run.GetPendingChildren() {
		operations[child.GetWorkflowId()] = child.GetRunId()
	}

	for id, runID := range operations {
		if err := r.Temporal.TerminateWorkflow(ctx, id, runID, reason); err != nil && !isNotFound(err) {
			return err
		}

		r.Suspects.Forget(id)
	}

	switch kind.name {
	case "Addon":
		return r.Starter.AddonChanged(ctx, wire.AddonRef{Name: entry.Name, UID: uid})
	case "Proxy":
		return r.Starter.Changed(ctx, wire.ProxyRef{Namespace: entry.Namespace, Name: entry.Name, UID: uid})
	}

	return nil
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
