package addon

import (
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/addon/internal/legacy"
)

func TestOldRunContinuesAsNewWhenItWakes(t *testing.T) {
	for version := 2; version <= legacy.Version; version++ {
		o := newFake()
		state := o.runOnce(t, nil, nil)
		o.content = "v2"

		next := o.runInput(t, Input{Addon: ref, Version: version, State: state}, wake)
		o.expectCalls(t)
		next = o.runInput(t, next, nil)

		if next.State.Version != Version || o.live != "v2" {
			t.Errorf("version %d continued as %d, and %s is live; want %d and v2", version, next.State.Version, o.live, Version)
		}
	}
}

// A run with a held plan has been awake under the earlier release. Its replay gets the default version for each wake.
func TestOldRunThatHasBeenAwakeAlsoContinuesAsNew(t *testing.T) {
	o := newFake()
	o.holds = wire.AddonHolds{Addon: ref, Follow: wire.AddonHold{Reason: "Follow"}}

	next := o.runInput(t, Input{Addon: ref, Version: 9}, func(env *testsuite.TestWorkflowEnvironment) {
		for _, replayed := range []string{"plan-10-1", "plan-10-2"} {
			env.OnGetVersion(replayed, workflow.DefaultVersion, 1).Return(workflow.DefaultVersion)
		}

		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"}) }, time.Second)
	})
	if o.claim.Approver.Name != "ann" || o.live != "" || next.Version != legacy.Version+1 {
		t.Fatalf("approver %q, live %q, next version %d; want only the request written", o.claim.Approver.Name, o.live, next.Version)
	}

	o.runInput(t, next, nil)
	o.expectPhase(t, wire.AddonSynced)
}

func TestRunWithAHeldPlanUpgradesAtItsNextReconcile(t *testing.T) {
	o := newFake()
	o.holds = wire.AddonHolds{Addon: ref, Follow: wire.AddonHold{Reason: "Follow"}}

	next := o.runInput(t, Input{Addon: ref, Version: 10}, func(env *testsuite.TestWorkflowEnvironment) {
		env.OnGetVersion("plan-11-1", workflow.DefaultVersion, 1).Return(workflow.DefaultVersion)
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalSync, wire.SyncInput{Who: "ann"}) }, time.Second)
	})
	if o.live != "v1" || next.State.Version != Version {
		t.Errorf("%q was synced with version %d, want v1 and %d", o.live, next.State.Version, Version)
	}
}

func TestDeprecatedNextStillChoosesAStep(t *testing.T) {
	s := State{Version: Version, Work: Work{Preview: newAddonWorld().plan}}
	want := wire.AddonSync{Lifecycle: wire.LifecycleInstall, Hash: "v1", PlanHash: "hash1"}

	if got := Next(s, wire.AddonClaim{}, now); got.Kind != Begin || *got.Sync != want {
		t.Errorf("step = %+v, want the start of %+v", got, want)
	}
}
