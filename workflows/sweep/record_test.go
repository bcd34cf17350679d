package sweep

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/client"
	sdkworker "go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
)

// version labels the recorded histories. A run lasts only seconds, but it may be in progress during an upgrade, so new
// code must still replay those of the previous release.
const version = 1

var record = flag.Bool("record", false, "record new histories for the replay test, on a real Temporal server")

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

var recordings = historytest.Recordings{Dir: "../testdata/sweep", Register: func(w sdkworker.WorkflowRegistry) {
	w.RegisterWorkflowWithOptions(Provider, workflow.RegisterOptions{Name: wire.WorkflowSweep})
	w.RegisterWorkflowWithOptions(Objects, workflow.RegisterOptions{Name: wire.WorkflowObjectSweep})
	w.RegisterWorkflowWithOptions(Addons, workflow.RegisterOptions{Name: wire.WorkflowAddonSweep})
}}

func TestReplay(t *testing.T) { recordings.ReplayAll(t) }

// TestRecord runs consecutive sweeps from a Schedule on a real server and replays the histories. With -record,
// it also saves them.
func TestRecord(t *testing.T) {

	cases := map[string]struct {
		workflow string
		backend  backend
		runs     int
		kills    []int // the expected number of attempted deletions in each run
	}{
		"quiet": {workflow: wire.WorkflowSweep, runs: 1, kills: []int{0}, backend: backend{result: wire.Sweep{Instances: 3, Proxies: 3, KillBudget: 5}}},
		"orphans": {workflow: wire.WorkflowSweep, runs: 3, kills: []int{0, 2, 1}, backend: backend{
			result:   wire.Sweep{Instances: 4, Proxies: 1, Suspects: suspects("a", "b", "c"), KillBudget: 2},
			outcomes: map[string]wire.OrphanOutcome{"a": {Reason: "its workflow is open"}},
			failing:  map[string]error{"b": errors.New("its host does not answer")},
		}},
		"partial":     {workflow: wire.WorkflowSweep, runs: 2, kills: []int{0, 0}, backend: backend{result: wire.Sweep{Partial: true, Suspects: suspects("a"), KillBudget: 5}}},
		"unreachable": {workflow: wire.WorkflowSweep, runs: 1, backend: backend{fail: errors.New("no route to host")}},
		"objects":     {workflow: wire.WorkflowObjectSweep, runs: 1, backend: backend{objects: wire.ObjectSweepResult{Objects: 7, Started: 1, Pruned: []string{"gone"}}}},
		"addons":      {workflow: wire.WorkflowAddonSweep, runs: 1, backend: backend{addons: wire.AddonSweepResult{Addons: 9, Started: 1, Woken: 2, Problem: "one cannot be looked at"}}},
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		tt := cases[name]
		t.Run(name, func(t *testing.T) {
			c := localtest.TemporalClient(t, func(o *client.Options) { o.Identity = "recorder" })
			for _, queue := range []string{wire.QueueMain, wire.QueueAddons, wire.ProviderQueue("kvm")} {
				w := sdkworker.New(c, queue, sdkworker.Options{DeadlockDetectionTimeout: time.Minute})
				recordings.Register(w)
				tt.backend.register(t, w)
				if err := w.Start(); err != nil {
					t.Fatal(err)
				}
				defer w.Stop()
			}
			schedule := newSchedule(t, c, tt.workflow)
			for n := range tt.runs {
				run := schedule.run(t, n)
				var result wire.SweepResult
				err := c.GetWorkflow(t.Context(), run.WorkflowID, run.FirstExecutionRunID).Get(t.Context(), &result)
				if (err != nil) != (tt.backend.fail != nil) {
					t.Fatal(err)
				}
				if tt.kills != nil && len(result.Kills) != tt.kills[n] {
					t.Errorf("run %d tried to delete %+v, want %d", n+1, result.Kills, tt.kills[n])
				}
				replayAndSave(t, c, fmt.Sprintf("v%d-%s-%d", version, name, n+1), run)
			}
		})
	}
}

func replayAndSave(t *testing.T, c client.Client, name string, run *client.ScheduleWorkflowExecution) {
	t.Helper()
	h, err := historytest.Read(t.Context(), c, run.WorkflowID, run.FirstExecutionRunID)
	if err != nil {
		t.Fatal(err)
	}
	if err := recordings.Replay(h); err != nil {
		t.Errorf("replay of %s: %v", name, err)
	}
	if *record {
		if err := recordings.Keep(name, h); err != nil {
			t.Fatal(err)
		}
	}
}

// schedule is a manually triggered Schedule, which passes each run's result to the next.
type schedule struct{ client.ScheduleHandle }

func newSchedule(t *testing.T, c client.Client, name string) schedule {
	t.Helper()
	action := &client.ScheduleWorkflowAction{ID: "sweep/kvm", Workflow: name, TaskQueue: wire.QueueMain}
	if name == wire.WorkflowSweep {
		action.Args = []any{wire.SweepInput{Provider: "kvm"}}
	}
	h, err := c.ScheduleClient().Create(t.Context(), client.ScheduleOptions{ID: "sweep/kvm", Action: action, Paused: true})
	if err != nil {
		t.Fatal(err)
	}
	return schedule{h}
}

// run triggers and returns the nth run of the Schedule, counting from 0.
func (s schedule) run(t *testing.T, n int) *client.ScheduleWorkflowExecution {
	t.Helper()
	if err := s.Trigger(t.Context(), client.ScheduleTriggerOptions{}); err != nil {
		t.Fatal(err)
	}
	var recent []client.ScheduleActionResult
	eventually.Until(t, fmt.Sprintf("the Schedule has run %d times", n+1), func() bool {
		d, err := s.Describe(t.Context())
		if err != nil { // Describe times out until a new server has started this namespace's scheduler
			t.Log(err)
			return false
		}
		recent = d.Info.RecentActions
		return len(recent) > n && len(d.Info.RunningWorkflows) == 0
	})
	return recent[n].StartWorkflowResult
}
