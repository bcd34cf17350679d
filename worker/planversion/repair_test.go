package planversion

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon"
	"example.com/fairlead/workflows/pool"
	"example.com/fairlead/workflows/proxy"
)

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// script is the input of the workflow type Scripted, which records a version and then waits.
type script struct {
	Version int     `json:"version,omitempty"`
	Run     *script `json:"run,omitempty"`

	ChangeID    string `json:"changeID,omitempty"`
	ChangeValue int    `json:"changeValue,omitempty"`
	Operation   string `json:"operation,omitempty"`
	Activity    string `json:"activity,omitempty"`
}

func scripted(ctx workflow.Context, s script) error {
	if s.ChangeID != "" {
		workflow.GetVersion(ctx, s.ChangeID, workflow.DefaultVersion, workflow.Version(s.ChangeValue))
	}

	if s.Activity != "" {
		options := workflow.ActivityOptions{TaskQueue: "unserved", StartToCloseTimeout: time.Hour}
		workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, options), s.Activity)
	}

	if s.Operation != "" {
		options := workflow.ChildWorkflowOptions{WorkflowID: s.Operation, ParentClosePolicy: enumspb.PARENT_CLOSE_POLICY_REQUEST_CANCEL}
		workflow.ExecuteChildWorkflow(workflow.WithChildOptions(ctx, options), "Operation", script{Run: &script{Version: s.Version}})
	}

	return workflow.Await(ctx, func() bool { return false })
}

// world stands in for the worker around a Repairer.
type world struct {
	Repairer

	t        *testing.T
	now      time.Time
	suspects map[string]bool
	events   []string
	// listed has the IDs that RunningOfType returns, by workflow type.
	listed map[string]map[string]bool
	// startErr fails each start of an Addon's workflow.
	startErr error
}

func newWorld(t *testing.T) *world {
	t.Parallel()

	w := &world{t: t, suspects: map[string]bool{}, listed: map[string]map[string]bool{}}
	address, namespace := localtest.Temporal(t)

	w.Repairer = Repairer{
		Queues:   slices.Sorted(maps.Keys(kinds)),
		Suspects: w, Starter: w, Temporal: localtest.DialTemporal(t, address, namespace),
		Now: func() time.Time { return w.now }, Log: slog.New(slog.DiscardHandler),
		Record: func(e api.Activity) { w.events = append(w.events, "record "+e.Kind+" "+e.Namespace+"/"+e.Name) },
		RefuseSync: func(_ context.Context, ref wire.AddonRef, _ string) error {
			w.events = append(w.events, "refuse "+wire.AddonID(ref))

			return nil
		},
	}

	return w
}

func (w *world) IDs() []string    { return slices.Sorted(maps.Keys(w.suspects)) }
func (w *world) Forget(id string) { delete(w.suspects, id) }

func (w *world) RunningOfType(_ context.Context, workflow string) (map[string]bool, error) {
	return w.listed[workflow], nil
}

func (w *world) Changed(_ context.Context, ref wire.ProxyRef) error {
	w.events = append(w.events, "start "+wire.ProxyID(ref))

	return nil
}

func (w *world) AddonChanged(_ context.Context, ref wire.AddonRef) error {
	if w.startErr != nil {
		return w.startErr
	}

	w.events = append(w.events, "start "+wire.AddonID(ref))

	return nil
}

func (w *world) must(err error) {
	w.t.Helper()

	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) runOnNewerWorker(queue, id string, s script) {
	w.runOn(fmt.Sprint(strings.TrimRight(Identity(queue), "0123456789"), kinds[queue].newest+1), queue, id, s)
}

// runOnOlderWorker uses the identity of 0.12.0, and lists the workflow.
func (w *world) runOnOlderWorker(queue, id string, s script) {
	w.runOn(fmt.Sprint("1@host@ plan-version=", kinds[queue].oldest), queue, id, s)

	kind := kinds[queue].workflow
	if w.listed[kind] == nil {
		w.listed[kind] = map[string]bool{}
	}

	w.listed[kind][id] = true
}

// runOn starts a workflow on a worker of another release, and stops that worker once the workflow waits.
func (w *world) runOn(identity, queue, id string, s script) {
	kind := kinds[queue].workflow
	if !strings.HasPrefix(id, kinds[queue].idPrefix) || strings.Contains(id, "/diff") {
		kind = "Other"
	}

	other := worker.New(w.Temporal, queue, worker.Options{Identity: identity})
	other.RegisterWorkflowWithOptions(scripted, workflow.RegisterOptions{Name: "Operation"})
	other.RegisterWorkflowWithOptions(scripted, workflow.RegisterOptions{Name: kind})
	w.must(other.Start())

	defer other.Stop()

	_, err := w.Temporal.ExecuteWorkflow(w.t.Context(), temporalclient.StartWorkflowOptions{ID: id, TaskQueue: queue}, kind, s)
	w.must(err)

	eventually.Until(w.t, id+" waits", func() bool { return w.waits(id) && (s.Operation == "" || w.waits(s.Operation)) })
}

func (w *world) waits(id string) bool {
	run, err := w.Temporal.DescribeWorkflow(w.t.Context(), id, "")

	return err == nil && run.RawResponse.GetPendingWorkflowTask() == nil
}

// stall gives a workflow a task that no worker completes.
func (w *world) stall(id string) {
	w.must(w.Temporal.SignalWorkflow(w.t.Context(), id, "", "changed", nil))
	w.suspects[id] = true
}

// runningAfter checks at the usual interval for a while, and returns those of the workflows that are still running.
func (w *world) runningAfter(d time.Duration, ids ...string) []string {
	w.must(w.Check(w.t.Context()))

	for range d / checkInterval {
		w.now = w.now.Add(checkInterval)
		w.must(w.Check(w.t.Context()))
	}

	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		run, err := w.Temporal.DescribeWorkflow(w.t.Context(), id, "")
		w.must(err)

		return run.Status != enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING
	})
}

func TestOnlyARunWithANewerPlanVersionIsRestarted(t *testing.T) {
	w := newWorld(t)

	w.runOnNewerWorker(wire.QueueAddons, "addon/current/1", script{Version: addon.Oldest, ChangeID: fmt.Sprintf("plan-%d-1", addon.Version), ChangeValue: 1})
	w.runOnNewerWorker(wire.QueueAddons, "addon/moved/2", script{Version: addon.Version, ChangeID: fmt.Sprintf("plan-%d-1", addon.Version+1), ChangeValue: 1})
	w.runOnNewerWorker(wire.QueueAddons, "addon/syncing/3", script{Version: addon.Version + 1, Operation: "addon/syncing/sync/1-3"})
	w.runOnNewerWorker(wire.QueueMain, "proxy/team/new/4", script{Version: proxy.Version + 1, Operation: "proxy/team/new/create/1-4"})
	w.runOnNewerWorker(wire.QueuePools, "pool/team/current/5", script{ChangeID: "plan", ChangeValue: pool.Version})
	w.runOnNewerWorker(wire.QueuePools, "pool/team/new/6", script{ChangeID: "plan", ChangeValue: pool.Version + 1})
	w.runOnNewerWorker(wire.QueueMain, "sweep/process", script{Version: proxy.Version + 1})

	// Either half of a pair can be the first to get a task.
	stalled := []string{"addon/current/1", "addon/moved/2", "addon/syncing/sync/1-3", "proxy/team/new/4", "pool/team/current/5", "pool/team/new/6", "sweep/process"}
	for _, id := range stalled {
		w.stall(id)
	}

	all := slices.Concat(stalled, []string{"addon/syncing/3", "proxy/team/new/create/1-4"})

	for _, d := range []time.Duration{0, time.Minute} {
		if diff := cmp.Diff(all, w.runningAfter(d, all...)); diff != "" {
			t.Fatalf("running workflows within the quiet period (-want +got):\n%s", diff)
		}
	}

	// Temporal may still note the end of a stopped worker's poll, which starts the period again.
	w.runningAfter(quietPeriod)

	if diff := cmp.Diff([]string{"addon/current/1", "pool/team/current/5", "sweep/process"}, w.runningAfter(quietPeriod, all...)); diff != "" {
		t.Errorf("running workflows (-want +got):\n%s", diff)
	}

	want := []string{
		"record Addon /moved", "record Addon /syncing", "record Proxy team/new", "record ProxyPool team/new",
		"start addon/moved/2", "start addon/syncing/3", "start proxy/team/new/4",
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(w.events))); diff != "" {
		t.Errorf("timeline entries and starts (-want +got):\n%s", diff)
	}
}

func TestAPollOfANewerWorkerPostponesTheRestart(t *testing.T) {
	w := newWorld(t)

	const id = "addon/app/1"

	w.runOnNewerWorker(wire.QueueAddons, id, script{Version: addon.Version + 1})
	w.stall(id)
	w.runningAfter(time.Minute)

	w.runOnNewerWorker(wire.QueueAddons, "addon/other/2", script{Version: addon.Version + 1})
	w.stall(id)

	if running := w.runningAfter(time.Minute, id); len(running) == 0 {
		t.Error("the workflow was terminated, although a newer worker has polled since the last check")
	}
}

func TestTheQuietPeriodStartsAgainAfterAGapOrAnError(t *testing.T) {
	w := newWorld(t)

	const id = "addon/app/1"

	w.runOnNewerWorker(wire.QueueAddons, id, script{Version: addon.Version + 1})
	w.stall(id)
	w.runningAfter(time.Minute)

	w.now = w.now.Add(time.Hour)

	if running := w.runningAfter(time.Minute, id); len(running) == 0 {
		t.Fatal("the workflow was terminated within a minute of a gap")
	}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	if err := w.Check(canceled); err == nil {
		t.Fatal("a check with a canceled context has succeeded")
	}

	if running := w.runningAfter(time.Minute, id); len(running) == 0 {
		t.Error("the workflow was terminated within a minute of an error")
	}
}

func TestOlderRunsAreRestartedAtOnceUnlessTheyAreBusy(t *testing.T) {
	w := newWorld(t)
	movedUp := fmt.Sprintf("plan-%d-1", addon.Oldest)

	w.runOnOlderWorker(wire.QueueAddons, "addon/previous/1", script{Version: addon.Oldest})
	w.runOnOlderWorker(wire.QueuePools, "pool/team/idle/2", script{})
	w.runOnOlderWorker(wire.QueuePools, "pool/team/previous/3", script{ChangeID: "plan", ChangeValue: pool.Oldest, Activity: "Plan"})
	w.runOnOlderWorker(wire.QueueAddons, "addon/previous/diff/1", script{})
	retained := []string{"addon/previous/1", "pool/team/idle/2", "pool/team/previous/3", "addon/previous/diff/1"}

	w.runOnOlderWorker(wire.QueueAddons, "addon/moved/4", script{Version: addon.Oldest - 1, ChangeID: movedUp, ChangeValue: 1})
	w.runOnOlderWorker(wire.QueueMain, "proxy/team/parked/5", script{Version: proxy.Oldest - 1})
	w.runOnOlderWorker(wire.QueueMain, "proxy/team/first/7", script{Version: 4})
	parked := []string{"addon/moved/4", "proxy/team/parked/5", "proxy/team/first/7"}

	w.runOnOlderWorker(wire.QueueMain, "proxy/team/creating/6", script{Version: proxy.Oldest - 1, Operation: "proxy/team/creating/create/1-6"})
	w.runOnOlderWorker(wire.QueuePools, "pool/team/first/8", script{Activity: "Reconcile"})
	w.runOnOlderWorker(wire.QueueAddons, "addon/approved/9", script{Version: addon.Oldest - 1})
	w.must(w.Temporal.SignalWorkflow(t.Context(), "addon/approved/9", "", wire.SignalSync, nil))
	busy := []string{"proxy/team/creating/6", "proxy/team/creating/create/1-6", "pool/team/first/8", "addon/approved/9"}

	all := slices.Concat(retained, busy, parked)
	if diff := cmp.Diff(slices.Concat(retained, busy), w.runningAfter(time.Minute, all...)); diff != "" {
		t.Fatalf("running workflows within the quiet period (-want +got):\n%s", diff)
	}

	if diff := cmp.Diff(retained, w.runningAfter(2*quietPeriod, all...)); diff != "" {
		t.Errorf("running workflows (-want +got):\n%s", diff)
	}

	want := []string{
		"record Cluster /workflows", "refuse addon/approved/9", "start addon/approved/9", "start addon/moved/4",
		"start proxy/team/creating/6", "start proxy/team/first/7", "start proxy/team/parked/5",
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(w.events))); diff != "" {
		t.Errorf("timeline entries, Events and starts (-want +got):\n%s", diff)
	}
}

func TestAWorkerLeavesTheQueuesThatItDoesNotServe(t *testing.T) {
	w := newWorld(t)
	w.Queues = []string{wire.QueueMain}

	const id = "addon/app/1"

	w.runOnOlderWorker(wire.QueueAddons, id, script{Version: addon.Oldest - 1})
	w.stall(id)

	if running := w.runningAfter(2*quietPeriod, id); len(running) == 0 {
		t.Error("a worker for proxies has terminated the workflow of an add-on")
	}
}

func TestARestartThatFailsAfterTheTerminationIsFinishedLater(t *testing.T) {
	w := newWorld(t)

	const id = "addon/app/1"

	w.runOnOlderWorker(wire.QueueAddons, id, script{Version: addon.Oldest - 1})
	w.must(w.Temporal.SignalWorkflow(t.Context(), id, "", wire.SignalSync, nil))
	w.startErr = errors.New("unavailable")

	for w.Check(t.Context()) == nil && w.now.Sub(time.Time{}) < 3*quietPeriod {
		w.now = w.now.Add(checkInterval)
	}

	w.startErr = nil
	w.runningAfter(checkInterval)

	if diff := cmp.Diff([]string{"start " + id, "refuse " + id, "record Cluster /workflows"}, w.events); diff != "" {
		t.Errorf("starts, Events and timeline entries (-want +got):\n%s", diff)
	}
}

func TestRunsThatAnOlderWorkerParksDuringARollingUpgradeAreRestarted(t *testing.T) {
	w := newWorld(t)
	w.runningAfter(checkInterval)

	const id = "addon/late/1"

	w.runOnOlderWorker(wire.QueueAddons, id, script{Version: addon.Oldest - 1})

	if running := w.runningAfter(3*quietPeriod, id); len(running) > 0 {
		t.Error("the workflow is still running, although the older worker is gone")
	}
}

func TestABusyOlderRunIsNotStalledUnlessItsRestartIsOverdue(t *testing.T) {
	w := newWorld(t)

	const id = "addon/app/1"

	w.runOnOlderWorker(wire.QueueAddons, id, script{Version: addon.Oldest - 1})
	w.stall(id)
	w.runningAfter(checkInterval)

	got := []bool{w.WillRestart(id), w.WillRestart("addon/other/2")}
	w.now = w.now.Add(restartGrace)
	got = append(got, w.WillRestart(id))

	if want := []bool{true, false, false}; !slices.Equal(got, want) {
		t.Errorf("WillRestart of the run, of another, and after the grace period = %v, want %v", got, want)
	}
}

func TestTheOnlyWorkerRestartsABusyRunAtOnce(t *testing.T) {
	w := newWorld(t)
	w.Alone = true

	const id = "addon/app/1"

	w.runOnOlderWorker(wire.QueueAddons, id, script{Version: addon.Oldest - 1, Activity: "Apply"})

	if running := w.runningAfter(0, id); len(running) > 0 {
		t.Error("the workflow is still running after the first check")
	}
}
