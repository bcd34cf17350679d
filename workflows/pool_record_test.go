package workflows_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/pool"
)

var poolRecordings = historytest.Recordings{Dir: "testdata/pool", Register: func(w worker.WorkflowRegistry) {
	w.RegisterWorkflowWithOptions(pool.Workflow, workflow.RegisterOptions{Name: wire.WorkflowPool})
}}

func TestReplayPool(t *testing.T) { poolRecordings.ReplayAll(t) }

// TestRecordPool runs a rollout that fails, stalls and drains on a real server, checks the summaries in the
// history, and replays it. With -record, it also saves the histories.
func TestRecordPool(t *testing.T) {
	c := localtest.TemporalClient(t, func(o *client.Options) { o.Identity = "recorder" })
	p := &historytest.Player{T: t, Client: c, Name: "rollout"}
	plans, failures := make(chan wire.PoolPlan), make(chan string, 100)
	w := worker.New(c, p.Name, worker.Options{DeadlockDetectionTimeout: time.Minute})
	poolRecordings.Register(w)
	registerPoolActivities(w, p, plans, failures)
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	step := func(activity, cause string, names ...string) wire.PoolPlan {
		return wire.PoolPlan{InProgress: true, Steps: []wire.PoolStep{{Activity: activity, Cause: cause, Count: 1, Names: names}}}
	}

	p.Start(wire.WorkflowPool, pool.Input{Pool: wire.PoolRef{Namespace: "default", Name: "demo", UID: "uid"}})
	plans <- step(wire.ActivityCreateMembers, "over quota")
	plans <- step(wire.ActivityCreateMembers, "over quota")
	plans <- step(wire.ActivityCreateMembers, "create")
	plans <- wire.PoolPlan{InProgress: true, Reason: "RolloutStalled", Message: "demo-new is Failed"}
	p.Idle()
	p.Signal(wire.SignalChanged, nil)
	plans <- step(wire.ActivityDrainMembers, "drain", "demo-old")
	plans <- wire.PoolPlan{InProgress: true, Poll: true, PollAfter: time.Second, Reason: "Ready", Message: "1 of 1"}
	plans <- wire.PoolPlan{InProgress: true, Poll: true, PollAfter: time.Hour, Reason: "Ready", Message: "1 of 1"}
	plans <- step(wire.ActivityDeleteMembers, "delete", "demo-old")
	plans <- wire.PoolPlan{Reason: "Ready"}
	p.Idle()
	p.Signal(wire.SignalChanged, nil)
	plans <- wire.PoolPlan{Gone: true}
	p.Ended()

	const plan = "plan default/demo"
	want := []string{
		plan, "over quota: 1", plan, "over quota: 1", "retry: exceeded quota", plan, "create: 1", plan, "RolloutStalled: demo-new is Failed",
		plan, "drain: demo-old", plan, "poll while Ready: 1 of 1", plan, "poll while Ready: 1 of 1", plan, "delete: demo-old", plan,
	}
	if diff := cmp.Diff(want, p.Summaries()[0]); diff != "" {
		t.Errorf("summaries of the first run (-want +got):\n%s", diff)
	}
	if got := []string{<-failures, <-failures, <-failures, <-failures}; !cmp.Equal(got, []string{"", "exceeded quota", "exceeded quota", ""}) {
		t.Errorf("failures passed to the plans: %q", got)
	}
	p.Keep(poolRecordings, pool.Version, *record)
}

// registerPoolActivities registers fake activities. The planning activity returns the next value from plans, except
// that it interrupts a long poll with a signal. It sends the failure in each request to failures.
func registerPoolActivities(w worker.Worker, p *historytest.Player, plans <-chan wire.PoolPlan, failures chan<- string) {
	w.RegisterActivityWithOptions(func(ctx context.Context, req wire.PoolPlanRequest) (wire.PoolPlan, error) {
		if req.PollAfter == time.Second { // as if the worker stopped
			return wire.PoolPlan{}, nil
		}

		if req.Known != "" {
			p.Signal(wire.SignalChanged, nil)
			<-activity.GetWorkerStopChannel(ctx) // the workflow must not wait for the poll

			return wire.PoolPlan{}, nil
		}
		failures <- req.Failure
		return <-plans, nil
	}, activity.RegisterOptions{Name: wire.ActivityPlanPool})
	for _, name := range []string{wire.ActivityCreateMembers, wire.ActivityDrainMembers, wire.ActivityDeleteMembers} {
		w.RegisterActivityWithOptions(func(_ context.Context, req wire.PoolStepRequest) (wire.PoolStepResult, error) {
			if req.Step.Cause == "over quota" {
				return wire.PoolStepResult{}, temporal.NewNonRetryableApplicationError("exceeded quota", wire.FailureTransient, nil)
			}
			return wire.PoolStepResult{Count: 1, Names: req.Step.Names}, nil
		}, activity.RegisterOptions{Name: name})
	}
}

func TestPlanHasAHeartbeatTimeout(t *testing.T) {
	env := new(testsuite.WorkflowTestSuite).NewTestWorkflowEnvironment()
	var timeout time.Duration
	env.RegisterActivityWithOptions(func(ctx context.Context, _ wire.PoolPlanRequest) (wire.PoolPlan, error) {
		timeout = activity.GetInfo(ctx).HeartbeatTimeout
		return wire.PoolPlan{Gone: true}, nil
	}, activity.RegisterOptions{Name: wire.ActivityPlanPool})
	env.SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
	env.ExecuteWorkflow(pool.Workflow, pool.Input{})
	if err := env.GetWorkflowError(); err != nil || timeout != 10*time.Second {
		t.Errorf("heartbeat timeout %s (%v), want 10s", timeout, err)
	}
}
