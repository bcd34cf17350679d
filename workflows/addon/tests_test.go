package addon

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

func TestStatusFollowsTheSourceDuringTheTests(t *testing.T) {
	const anything = "mock.Anything"

	o, state := beforeUpgrade(t)
	o.claim.Test = true
	o.claim.Testable = "demo-v2"

	var phases []string

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		wake(env)
		env.OnActivity(tested, anything, anything).After(time.Hour).Return(wire.AddonTested{}, nil).Once()

		revert := func(o *fake) { o.content = "v2" }
		for i, how := range []func(*fake){editThatWaits, revert, editWithTypo, revert} {
			edited := time.Duration(i+1) * 10 * time.Second

			env.RegisterDelayedCallback(func() {
				o.edited(how)
				env.SignalWorkflow(wire.SignalChanged, nil)
			}, edited)
			env.RegisterDelayedCallback(func() {
				st := o.claim.Stored
				phases = append(phases, strings.TrimSpace(st.Phase+" "+st.Tests.Result+" "+st.PlanHash))
			}, edited+5*time.Second)
		}
	})

	want := []string{"OutOfSync Pending plan-v3-over-v2-0", "Synced Pending", "Error Pending", "Synced Pending"}
	if !slices.Equal(phases, want) {
		t.Errorf("statuses = %q, want %q", phases, want)
	}

	if st := o.claim.Stored; st.Phase != wire.AddonSynced || st.Tests.Result != wire.TestsPassed || st.ObservedGeneration != o.claim.Generation {
		t.Errorf("status = %+v, want the last generation Synced and tested", st)
	}
}

func TestApprovalDuringTheTestsIsNotConsumed(t *testing.T) {
	const anything = "mock.Anything"

	o, state := beforeUpgrade(t)
	o.claim.Test = true
	o.claim.Testable = "demo-v2"

	drifts := func(o *fake) {
		o.claim.ManualSync = true
		o.live = "edited"
	}

	var during wire.AddonStatus

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		wake(env)
		env.OnActivity(tested, anything, anything).After(time.Hour).Return(wire.AddonTested{}, nil).Once()

		for i, how := range []func(*fake){drifts, func(o *fake) { o.claim.SyncRequest++ }} {
			env.RegisterDelayedCallback(func() {
				o.edited(how)
				env.SignalWorkflow(wire.SignalChanged, nil)
			}, time.Duration(i+1)*10*time.Second)
		}

		env.RegisterDelayedCallback(func() { during = o.claim.Stored }, time.Minute)
	})

	if during.Phase != wire.AddonOutOfSync || o.live != "v2" {
		t.Errorf("phase during the tests = %s, and %s is live afterwards; want OutOfSync and v2", during.Phase, o.live)
	}
}
