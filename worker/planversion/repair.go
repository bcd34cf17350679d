package planversion

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/wait"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/temporal/wire"
)

const (
	checkInterval = 10 * time.Second
	// runTimeout limits the calls for one run.
	runTimeout = 30 * time.Second
	// restartGrace is how long an older run may wait for its restart before it counts as stalled.
	restartGrace = 5 * time.Minute
	// restartsPerSecond protects Temporal and the providers, because each restarted proxy looks up its instance.
	restartsPerSecond = 20
	// listedPerCheck is how many listed runs one check reads.
	listedPerCheck = restartsPerSecond * int(checkInterval/time.Second)
)

// Suspects has the workflows whose task Temporal has retried on this process.
type Suspects interface {
	IDs() []string
	Forget(id string)
}

// Starter lists and starts the workflows of objects. The watcher starts those of pools and GitSyncs within a minute.
type Starter interface {
	RunningOfType(ctx context.Context, workflow string) (map[string]bool, error)
	Changed(context.Context, wire.ProxyRef) error
	AddonChanged(context.Context, wire.AddonRef) error
}

// Repairer restarts the runs that no worker supports any longer. Every worker runs one.
type Repairer struct {
	// Queues are the task queues with plan versions that this worker serves. Their runs are checked in this order.
	Queues   []string
	Suspects Suspects
	Temporal temporalclient.Client
	Starter  Starter
	// Record adds an entry to the timeline, and RefuseSync emits the Event SyncRefused.
	Record     func(api.Activity)
	RefuseSync func(ctx context.Context, addon wire.AddonRef, message string) error
	// Alone means that no other process can run a worker, so no restart needs to wait.
	Alone bool
	Now   func() time.Time
	Log   *slog.Logger

	pace  *rate.Limiter
	quiet map[need]quiet
	// unchecked has the listed workflows that have not been read yet, and waiting those that must be read again.
	unchecked []string
	waiting   map[string]bool
	// unfinished has the remaining steps of each restart that failed after its termination, by workflow ID.
	unfinished map[string]func(context.Context) error
	// listed is false until the running workflows have been listed, and again after some were migrated.
	listed bool
	// sawOlderGo is true once no older worker has polled any of the queues for quietPeriod.
	sawOlderGo bool
	// dueSince maps the ID of each older run that waits for its restart to the time when it was found.
	dueSince sync.Map
	// migrated counts the restarts of older runs that the timeline does not have yet.
	migrated int
}

// Run checks periodically until ctx is canceled.
func (r *Repairer) Run(ctx context.Context) error {
	failing := false

	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) {
		err := r.Check(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			r.Log.Warn("cannot check for workflows of other releases; retrying", "error", err)
		}

		failing = err != nil
	}, checkInterval)

	return nil
}

// Check restarts the runs that are due. It returns the last error, and must not be called concurrently.
func (r *Repairer) Check(ctx context.Context) error {
	if r.pace == nil {
		r.pace = rate.NewLimiter(restartsPerSecond, 1)
		r.quiet = map[need]quiet{}
		r.waiting = map[string]bool{}
		r.unfinished = map[string]func(context.Context) error{}
	}

	problem := errors.Join(r.watchOlderWorkers(ctx), r.list(ctx))

	next := r.unchecked[:min(listedPerCheck, len(r.unchecked))]
	r.unchecked = r.unchecked[len(next):]

	for _, id := range slices.Concat(next, slices.Sorted(maps.Keys(r.waiting)), r.Suspects.IDs()) {
		delete(r.waiting, id)

		// Another worker may have been faster.
		due, err := r.check(ctx, id)
		if err != nil && !isNotFound(err) {
			problem = fmt.Errorf("workflow %s: %w", id, err)
			due = true
		}

		if due {
			r.waiting[id] = true
		} else {
			r.dueSince.Delete(id)
		}
	}

	if r.migrated > 0 && len(r.unchecked)+len(r.waiting) == 0 {
		r.finishMigration()
	}

	return problem
}

// WillRestart reports whether a workflow is an older run whose restart is due soon. Its task fails until then, as is
// usual after an upgrade. It may be called concurrently with Check.
func (r *Repairer) WillRestart(id string) bool {
	stored, _ := r.dueSince.Load(id)
	since, due := stored.(time.Time)

	return due && r.Now().Sub(since) < restartGrace
}

// watchOlderWorkers has the workflows listed again when the older workers are gone, because they may have parked further
// runs during a rolling upgrade.
func (r *Repairer) watchOlderWorkers(ctx context.Context) error {
	if r.sawOlderGo {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()

	allGone := true
	anyPolled := false

	for _, queue := range r.Queues {
		older := need{queue: queue, version: kinds[queue].oldest - 1}

		gone, err := r.workersAreGone(ctx, older)
		if err != nil {
			return err
		}

		allGone = allGone && gone
		anyPolled = anyPolled || !r.quiet[older].lastPoll.IsZero()
	}

	r.sawOlderGo = allGone
	if allGone && anyPolled {
		r.listed = false
	}

	return nil
}

// list queues all running workflows. A parked one gets no task, so it would otherwise be found only when a signal wakes
// it. That signal may be an approval, which the restart would lose.
func (r *Repairer) list(ctx context.Context) error {
	if r.listed {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()

	var ids []string

	for _, queue := range r.Queues {
		running, err := r.Starter.RunningOfType(ctx, kinds[queue].workflow)
		if err != nil {
			return err
		}

		ids = append(ids, slices.Sorted(maps.Keys(running))...)
	}

	r.unchecked = append(r.unchecked, ids...)
	r.listed = true

	return nil
}

func (r *Repairer) finishMigration() {
	message := fmt.Sprintf("restarted %d workflows of an older release from their objects' status", r.migrated)
	r.Record(api.Activity{Action: api.ActionWarning, Kind: "Cluster", Name: "workflows", Message: message})
	r.Log.Info(message)
	r.migrated = 0

	// An older starter may have started further runs since they were listed.
	r.listed = false
}

// check restarts a run if that is needed and safe. It reports whether the restart is still due.
func (r *Repairer) check(ctx context.Context, id string) (due bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()

	if finish, ok := r.unfinished[id]; ok {
		if err := finish(ctx); err != nil && !isNotFound(err) {
			return true, err
		}

		delete(r.unfinished, id)
	}

	described, err := r.Temporal.DescribeWorkflow(ctx, id, "")
	if err != nil && !isNotFound(err) {
		clear(r.quiet)
	}

	if err != nil || described.Status != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING {
		return false, err
	}

	run := described.RawResponse
	queue := run.GetExecutionConfig().GetTaskQueue().GetName()

	kind := kinds[queue]
	if !slices.Contains(r.Queues, queue) || !kind.owns(run) {
		return false, nil
	}

	h, err := readHistory(ctx, r.Temporal, kind, run.GetWorkflowExecutionInfo().GetExecution())

	version, unsupported := h.unsupported(kind)
	if err != nil || !unsupported {
		return false, err
	}

	// A newer run waits even if it is parked, because this may be the old worker of a rolling upgrade.
	n := need{queue: queue, version: version}
	atOnce := n.isOlder() && isParked(run)

	if n.isOlder() {
		r.dueSince.LoadOrStore(id, r.Now())
	}

	if !atOnce {
		if gone, err := r.workersAreGone(ctx, n); err != nil || !gone {
			return true, err
		}
	}

	return false, r.restart(ctx, run, n)
}

// owns reports whether a run is the workflow of an object, or one of its operations.
func (k objectKind) owns(run *workflowservice.DescribeWorkflowExecutionResponse) bool {
	info := run.GetWorkflowExecutionInfo()

	return info.GetType().GetName() == k.workflow || strings.HasPrefix(info.GetParentExecution().GetWorkflowId(), k.idPrefix)
}

// isParked reports whether a run is an object's workflow that only waits for a signal or a timer.
func isParked(run *workflowservice.DescribeWorkflowExecutionResponse) bool {
	hasWork := run.GetPendingWorkflowTask() != nil || len(run.GetPendingActivities())+len(run.GetPendingChildren()) > 0

	return !hasWork && run.GetWorkflowExecutionInfo().GetParentExecution() == nil
}
