package addon

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

func environment() *testsuite.TestWorkflowEnvironment {
	var suite testsuite.WorkflowTestSuite
	env := suite.NewTestWorkflowEnvironment()
	env.SetTestTimeout(time.Minute) // the default mistakes a stalled process for a stuck workflow
	env.SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
	registerOperations(env)

	const anything = "mock.Anything"

	env.OnRequestCancelExternalWorkflow(anything, anything, anything).Return(nil).Maybe()

	return env
}

// runOnce executes one workflow run and returns the state for the next, or nil if the workflow completed.
func (o *fake) runOnce(t *testing.T, state *State, signals func(*testsuite.TestWorkflowEnvironment)) *State {
	t.Helper()

	return o.runInput(t, Input{Addon: ref, Version: Version, State: state}, signals).State
}

// runInput executes one workflow run and returns the input of the next, or the zero value if the workflow completed.
func (o *fake) runInput(t *testing.T, in Input, signals func(*testsuite.TestWorkflowEnvironment)) Input {
	t.Helper()
	env := environment()
	o.register(env)
	o.signalWithResults(env)
	o.calls, o.statuses = nil, nil
	if signals != nil {
		signals(env)
	}
	env.ExecuteWorkflow(Workflow, in)
	err := env.GetWorkflowError()
	if err == nil {
		return Input{}
	}
	var again *workflow.ContinueAsNewError
	if !errors.As(err, &again) {
		t.Fatalf("workflow failed: %v", err)
	}
	var next Input
	if err := converter.GetDefaultDataConverter().FromPayloads(again.Input, &next); err != nil {
		t.Fatal(err)
	}

	return next
}

// signalWithResults implements fake.signalsResult. The test environment can do that only for the top workflow, so this
// writes to the signal channel of the workflow that ran the activity, which is usually an operation.
func (o *fake) signalWithResults(env *testsuite.TestWorkflowEnvironment) {
	inboxes := &changeChannels{byWorkflow: map[string]workflow.Channel{}}

	env.SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute, Interceptors: []interceptor.WorkerInterceptor{inboxes}})
	env.SetOnActivityCompletedListener(func(info *activity.Info, _ converter.EncodedValue, _ error) {
		if o.signalsResult.Swap(false) {
			inboxes.byWorkflow[info.WorkflowExecution.ID].SendAsync(wire.AddonDrift{})
		}
	})
}

// changeChannels collects the channel of SignalChanged of each workflow that starts.
type changeChannels struct {
	interceptor.WorkerInterceptorBase

	byWorkflow map[string]workflow.Channel
}

func (c *changeChannels) InterceptWorkflow(_ workflow.Context, next interceptor.WorkflowInboundInterceptor) interceptor.WorkflowInboundInterceptor {
	return &channelCollector{interceptor.WorkflowInboundInterceptorBase{Next: next}, c}
}

type channelCollector struct {
	interceptor.WorkflowInboundInterceptorBase

	channels *changeChannels
}

func (c *channelCollector) ExecuteWorkflow(ctx workflow.Context, in *interceptor.ExecuteWorkflowInput) (any, error) {
	c.channels.byWorkflow[workflow.GetInfo(ctx).WorkflowExecution.ID] = workflow.GetSignalChannel(ctx, wire.SignalChanged).(workflow.Channel)

	return c.Next.ExecuteWorkflow(ctx, in)
}

func wake(env *testsuite.TestWorkflowEnvironment) {
	env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, nil) }, time.Second)
}

func signalHealth(env *testsuite.TestWorkflowEnvironment) {
	env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, wire.AddonDrift{Health: true}) }, time.Second)
}

func (o *fake) expectCalls(t *testing.T, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, o.calls); diff != "" {
		t.Errorf("activities (-want +got):\n%s", diff)
	}
}

func (o *fake) expectPhase(t *testing.T, want string) {
	t.Helper()
	if st := o.claim.Stored; st.Phase != want {
		t.Errorf("phase = %s (%s), want %s", st.Phase, st.Message, want)
	}
}

const (
	claimed   = wire.ActivityAddonClaim
	previewed = wire.ActivityAddonPreview
	published = wire.ActivityAddonPublish
	applied   = wire.ActivityAddonApply + "/"
	hooked    = wire.ActivityAddonHook + "/"
	tidied    = wire.ActivityAddonCleanUpHooks

	deletedStalled = tidied + "/stalled"
)

func TestSyncWithoutHooksRunsFiveActivities(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.expectCalls(t, claimed, previewed, published, applied+wire.PartAll, published)
	o.expectPhase(t, wire.AddonSynced)
	st := o.claim.Stored
	if st.AppliedHash != "v1" || !st.Adopted || st.Sync != nil || st.PlanHash != "" || st.Sets != (wire.AddonSets{Render: "render-v1", Inventory: "exact-v1"}) {
		t.Errorf("the status is %+v", st)
	}
	if len(o.history) != 1 || o.history[0].Outcome != wire.OutcomeSucceeded || o.history[0].Revision != "demo-v1" {
		t.Errorf("the history is %+v", o.history)
	}

	t.Log("a signal without a change claims and previews, and writes nothing")
	state = o.runOnce(t, state, wake)
	o.expectCalls(t, claimed, previewed)

	t.Log("drift is healed and recorded in the history")
	o.drifted = 2
	o.runOnce(t, state, wake)
	o.expectCalls(t, claimed, previewed, published, applied+wire.PartAll, published)
	if last := o.history[len(o.history)-1]; !strings.HasPrefix(last.Message, "healed: ") {
		t.Errorf("last history entry = %+v", last)
	}
}

func TestTheInventoryIsPublishedBeforeAnythingIsWritten(t *testing.T) {
	o := newFake()
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
		if got := o.claim.Stored.Sets.Inventory; got != "before-v1" {
			t.Errorf("the inventory of the object is %q while objects are written", got)
		}
		return nil
	}
	o.runOnce(t, nil, nil)
}

func TestHooksRunInOrderAroundApply(t *testing.T) {
	o := newFake()
	o.hooks = jobs
	o.runOnce(t, nil, nil)
	o.expectCalls(t, claimed, previewed, published, applied+wire.PartEarly,
		hooked+"pre-install/0", published, hooked+"pre-install/1", published, hooked+"pre-install/2", published, tidied, published,
		applied+wire.PartRest, published,
		hooked+"post-install/0", published, hooked+"post-install/1", published, tidied, published)
	o.expectPhase(t, wire.AddonSynced)
	if len(o.hookRuns) != 5 {
		t.Errorf("%d hook results were published, want 5", len(o.hookRuns))
	}
}

func TestManualSyncAppliesWhatWasReviewed(t *testing.T) {
	manual := func() (*fake, *State) {
		o := newFake()
		o.claim.ManualSync = true
		state := o.runOnce(t, nil, nil)
		o.expectCalls(t, claimed, previewed, published)
		o.expectPhase(t, wire.AddonOutOfSync)
		return o, state
	}
	t.Run("by its hash", func(t *testing.T) {
		o, state := manual()
		o.approve(o.claim.Stored.PlanHash, "ann")
		o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonSynced)
		if last := o.history[len(o.history)-1]; last.Approver.Name != "ann" || last.PlanHash != "plan-v1-over--0" {
			t.Errorf("last history entry = %+v", last)
		}
	})
	t.Run("by a sync request", func(t *testing.T) {
		o, state := manual()
		o.claim.SyncRequest, o.claim.Inputs = 1, "in2"
		o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonSynced)
		if got := o.claim.Stored.AppliedSyncRequest; got != 1 {
			t.Errorf("appliedSyncRequest = %d, want 1", got)
		}
	})
	t.Run("does not apply a change made after the review", func(t *testing.T) {
		o, state := manual()
		o.content = "v2"
		o.claim.SyncRequest, o.claim.Inputs = 1, "in2"
		state = o.runOnce(t, state, wake)
		o.expectCalls(t, claimed, previewed, published)
		o.expectPhase(t, wire.AddonOutOfSync)
		if st := o.claim.Stored; st.AppliedSyncRequest != 1 || st.PlanHash != "plan-v2-over--0" {
			t.Errorf("the status is %+v", st)
		}
		o.approve("plan-v1-over--0", "ann")
		o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonOutOfSync)
		if o.live != "" {
			t.Errorf("%s was applied", o.live)
		}
	})
	t.Run("stops if objects change during the apply", func(t *testing.T) {
		o, state := manual()
		o.approve(o.claim.Stored.PlanHash, "ann")
		o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
			o.apply, o.live, o.drifted = nil, "v0", 3
			return &wire.AddonApplied{Moved: "ConfigMap a has other values"}
		}
		o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonOutOfSync)
		last := o.history[len(o.history)-1]
		if last.Outcome != wire.OutcomeStopped || !strings.Contains(last.Message, "ConfigMap a") || o.live != "v0" {
			t.Errorf("last history entry = %+v, live is %s", last, o.live)
		}
	})
	t.Run("resumes the approved plan after a failure", func(t *testing.T) {
		o, state := manual()
		approved := o.claim.Stored.Sets.Plan
		o.approve(o.claim.Stored.PlanHash, "ann")
		o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
			o.live = "half"
			return &wire.AddonApplied{Failed: "a webhook refuses Deployment b"}
		}
		state = o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonError)
		o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
			if in.Plan != approved || !in.Approved {
				t.Errorf("applied %+v, want the approved plan", in)
			}
			return nil
		}
		o.runOnce(t, state, nil)
		o.expectPhase(t, wire.AddonSynced)
	})
}

func TestHistoryOmitsApprovalOfAbandonedSync(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.claim.ManualSync, o.content = true, "v2"
	state = o.runOnce(t, state, wake)
	o.approve(o.claim.Stored.PlanHash, "ann")
	o.fail = failing(applied+wire.PartAll, wire.FailurePermanent)
	state = o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonError)

	o.fail, o.content, o.claim.Inputs = nil, "v1", "back"
	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)
	want := wire.AddonSyncEnd{Revision: "demo-v1", Outcome: wire.OutcomeSucceeded, Message: "no changes"}
	got := o.history[len(o.history)-1]
	got.At = time.Time{}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the end of the history (-want +got):\n%s", diff)
	}
}

func TestGates(t *testing.T) {
	for name, test := range map[string]struct {
		world   func(*fake)
		phase   string
		message string
	}{
		"object owned by another add-on": {func(o *fake) { o.blocked = "it belongs to x" }, wire.AddonBlocked, "belongs to x"},
		"adoption with changes":          {func(o *fake) { o.adopts = "changes y" }, wire.AddonBlocked, "changes y"},
		"allowed adoption":               {func(o *fake) { o.adopts, o.claim.AllowAdoptChanges = "changes y", true }, wire.AddonSynced, ""},
		"a replacement":                  {func(o *fake) { o.live, o.replace = "v0", 1 }, wire.AddonOutOfSync, "approval"},
		"a mass removal":                 {func(o *fake) { o.live, o.mass = "v0", "9 of 10 objects go" }, wire.AddonOutOfSync, "9 of 10"},
		"suspended":                      {func(o *fake) { o.claim.Suspended = true }, wire.AddonSuspended, ""},
		"dependency cycle":               {func(o *fake) { o.claim.Problem = "a -> b -> a" }, wire.AddonError, "a -> b"},
		"dependencies not ready":         {func(o *fake) { o.claim.Waits = "waits for c" }, wire.AddonPending, "for c"},
		"adoption without changes":       {func(o *fake) { o.live = "v1" }, wire.AddonSynced, ""},
		"invalid source":                 {func(o *fake) { o.fail = failing(previewed, wire.FailurePermanent) }, wire.AddonError, "why"},
		"source outage":                  {func(o *fake) { o.fail = failing(previewed, wire.FailureTransient) }, wire.AddonError, "why"},
		"forbidden write":                {func(o *fake) { o.fail = failing(applied+wire.PartAll, wire.FailurePermanent) }, wire.AddonError, "why"},
	} {
		t.Run(name, func(t *testing.T) {
			o := newFake()
			test.world(o)
			o.runOnce(t, nil, nil)
			o.expectPhase(t, test.phase)
			if !strings.Contains(o.claim.Stored.Message, test.message) {
				t.Errorf("the message is %q, want one that says %q", o.claim.Stored.Message, test.message)
			}
			if test.phase != wire.AddonSynced && o.live == "v1" {
				t.Error("it was applied")
			}
		})
	}
}

func TestHealthSignalPublishesWithoutAPreview(t *testing.T) {
	o := newFake()
	o.health = wire.AddonHealth{Status: "Progressing", Message: "Deployment a: 0 of 1"}
	state := o.runOnce(t, nil, nil)
	o.expectCalls(t, claimed, previewed, published, applied+wire.PartAll, published, wire.ActivityAddonVerify, published)

	if got := o.claim.Stored.ReleaseHealth; got.Result != wire.ReleaseUnhealthy || !strings.Contains(got.Message, "0 of 1") {
		t.Errorf("after the deadline, the release's health = %+v, want Unhealthy with the cause", got)
	}

	o.health = wire.AddonHealth{Status: wire.Healthy}
	state = o.runOnce(t, state, signalHealth)
	o.expectCalls(t, published, published)

	if st := o.claim.Stored; st.Health.Status != wire.Healthy || st.ReleaseHealth.Result != wire.ReleaseHealthy || state == nil {
		t.Errorf("health = %s and the release's = %s, want both Healthy", st.Health.Status, st.ReleaseHealth.Result)
	}
}

func TestHealthIsWatchedWhileTheSourceFails(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonSynced)
	o.fail = failing(previewed, wire.FailureTransient)
	state = o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonError)
	stored := o.claim.Stored
	o.calls, o.health = nil, wire.AddonHealth{Status: "Missing", Message: "Service a: does not exist"}
	o.runOnce(t, state, signalHealth)
	o.expectCalls(t, published)
	stored.Health, stored.Sequence = o.health, stored.Sequence+1
	if diff := cmp.Diff(stored, o.claim.Stored); diff != "" {
		t.Errorf("the status (-want +got):\n%s", diff)
	}
}

func TestSignalledSyncRequestIsWrittenToAddon(t *testing.T) {
	o := newFake()
	o.claim.ManualSync = true
	state := o.runOnce(t, nil, nil)
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"}) }, time.Second)
	})
	o.expectApprovedBy(t, "ann")
	o.expectPhase(t, wire.AddonSynced)
}

func TestAReleaseThatIsReadyBetweenCrashesIsUnhealthy(t *testing.T) {
	crashing := wire.AddonHealth{Status: "Degraded", Message: "exited with code 3"}
	o := newFake()
	o.health = crashing
	o.claim.Test = true
	state := o.runOnce(t, nil, nil)

	o.health = wire.AddonHealth{Status: wire.Healthy}
	o.fail = func(name string) error {
		if name == published {
			o.health = crashing
		}

		return nil
	}

	o.runOnce(t, state, signalHealth)

	if got := o.claim.Stored.ReleaseHealth.Result; got != wire.ReleaseUnhealthy {
		t.Errorf("the release is %s, want Unhealthy", got)
	}

	// A reconcile would have made the tests due.
	o.expectCalls(t, published, published)
}
