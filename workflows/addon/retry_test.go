package addon

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

func failing(name, kind string) func(string) error {
	return func(called string) error {
		if called == name {
			return failure(kind)
		}
		return nil
	}
}

func TestFailuresAreRetriedWithBackoff(t *testing.T) {
	o := newFake()
	o.fail = failing(previewed, wire.FailurePermanent)
	state := o.runOnce(t, nil, nil)
	waits := []time.Duration{}
	for range 6 {
		began := state.Failure.Until
		state = o.runOnce(t, state, nil)
		o.expectCalls(t, claimed, previewed, published) // publishes the next retry time
		if got := o.claim.Stored.NextTry; !got.Equal(state.Failure.Until.Truncate(time.Second)) {
			t.Errorf("NextTry = %s, want %s", got, state.Failure.Until)
		}
		waits = append(waits, state.Failure.Until.Sub(began).Round(time.Second))
	}
	want := []time.Duration{2 * time.Minute, 4 * time.Minute, 8 * time.Minute, 15 * time.Minute, 15 * time.Minute, 15 * time.Minute}
	if diff := cmp.Diff(want, waits); diff != "" {
		t.Errorf("waits (-want +got):\n%s", diff)
	}

	t.Log("a signal without a change does not retry early")
	state = o.runOnce(t, state, wake)
	o.expectCalls(t, claimed)

	t.Log("an edit retries immediately")
	o.fail, o.claim.Inputs = nil, "in2"
	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)
	if got := o.claim.Stored.NextTry; !got.IsZero() {
		t.Errorf("NextTry = %s after a successful sync, want zero", got)
	}
}

func TestSourceChangeRetriesImmediately(t *testing.T) {
	o := newFake()
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied { return &wire.AddonApplied{Failed: "a webhook refuses"} }
	state := o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonError)
	o.apply, o.content = nil, "v2"
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalMoved, nil) }, time.Second)
	})
	o.expectPhase(t, wire.AddonSynced)
	if got := o.history[len(o.history)-1].At.Sub(o.history[0].At); got >= firstRetry {
		t.Errorf("it was tried again after %s", got)
	}

	if got := o.claim.Stored.NextTry; !got.IsZero() {
		t.Errorf("NextTry = %s after a successful sync, want zero", got)
	}
}

func TestBriefOutageDoesNotFailTheSync(t *testing.T) {
	o := newFake()
	failures := 2
	o.fail = func(name string) error {
		if name != applied+wire.PartAll || failures == 0 {
			return nil
		}

		failures--

		return retryableFailure(wire.FailureTransient)
	}
	o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonSynced)

	if len(o.history) != 1 || o.history[0].Outcome != wire.OutcomeSucceeded {
		t.Errorf("history = %+v, want one successful sync", o.history)
	}
}

func TestTimeoutIsReportedOnceWithStableMessage(t *testing.T) {
	o := newFake()
	o.fail = func(name string) error {
		if name == previewed {
			return temporal.NewHeartbeatTimeoutError()
		}
		return nil
	}
	state := o.runOnce(t, nil, nil)
	o.expectPhase(t, wire.AddonError)
	stored := o.claim.Stored
	if want := "the step timed out or no worker was available (Heartbeat)"; stored.Message != want {
		t.Errorf("the message is %q, want %q", stored.Message, want)
	}
	o.runOnce(t, state, nil)
	if got := o.claim.Stored; got.Message != stored.Message || len(o.history) > 0 {
		t.Errorf("the failure was reported again: %q, history %+v", got.Message, o.history)
	}
}

func TestAFailedHookIsRetriedAlone(t *testing.T) {
	failing := func(event string, number int) func(wire.AddonHookInput) wire.AddonHookResult {
		return func(in wire.AddonHookInput) wire.AddonHookResult {
			if in.Event == event && in.Number == number {
				return wire.AddonHookResult{Failed: "it failed"}
			}
			return wire.AddonHookResult{}
		}
	}
	t.Run("a post hook", func(t *testing.T) {
		o := newFake()
		o.hooks, o.hook = jobs, failing("post-install", 1)
		state := o.runOnce(t, nil, nil)
		o.expectPhase(t, wire.AddonError)
		if o.claim.Stored.Adopted || o.history[0].Outcome != wire.OutcomeFailed {
			t.Errorf("adopted %v, history %+v", o.claim.Stored.Adopted, o.history)
		}
		o.hook = nil
		o.runOnce(t, state, nil) // the retry timer fires
		o.expectCalls(t, claimed, previewed, published, hooked+"post-install/1", published, tidied, published)
		o.expectPhase(t, wire.AddonSynced)
	})
	t.Run("a pre hook, with the hook objects that it needs", func(t *testing.T) {
		o := newFake()
		o.hooks, o.hook = jobs, failing("pre-install", 2)
		state := o.runOnce(t, nil, nil)
		o.expectPhase(t, wire.AddonError)
		if o.live != "" {
			t.Errorf("%q was applied although a pre hook failed", o.live)
		}
		o.hook = nil
		o.runOnce(t, state, nil)
		want := []string{
			"Syncing: try 2: hook 3 of 5, pre-install Job check; then 4 objects",
			"Syncing: try 2: 4 objects; then hook 4 of 5, post-install Job seed",
			"Syncing: try 2: 4 objects; then hook 4 of 5, post-install Job seed",
			"Syncing: try 2: hook 4 of 5, post-install Job seed",
			"Syncing: try 2: hook 5 of 5, post-install Job greet",
			"Syncing: try 2: 5 hooks have run",
			"Synced: 4 objects match demo-v1",
		}
		if diff := cmp.Diff(want, o.statuses); diff != "" {
			t.Errorf("statuses (-want +got):\n%s", diff)
		}
		o.expectCalls(t, claimed, previewed, published, applied+wire.PartEarly, hooked+"pre-install/0", hooked+"pre-install/2", published, tidied, published,
			applied+wire.PartRest, published, hooked+"post-install/0", published, hooked+"post-install/1", published, tidied, published)
		first, again := o.ran[2], o.ran[4]
		if first == again {
			t.Errorf("the retry reused the failed run ID %s", again)
		}
	})
	t.Run("the workflow is terminated before the apply", func(t *testing.T) {
		o := newFake()
		o.hooks = jobs
		o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
			if in.Part == wire.PartRest {
				return &wire.AddonApplied{Failed: "a webhook refuses"}
			}
			return nil
		}
		o.runOnce(t, nil, nil)
		o.apply = nil
		o.claim.Stored.Phase = wire.AddonSyncing // as if terminated during the sync
		o.runOnce(t, nil, nil)
		o.expectCalls(t, claimed, previewed, published, applied+wire.PartEarly, applied+wire.PartRest, published,
			hooked+"post-install/0", published, hooked+"post-install/1", published, tidied, published)
		o.expectPhase(t, wire.AddonSynced)
	})
	t.Run("the workflow is terminated after the apply", func(t *testing.T) {
		o := newFake()
		o.hooks, o.hook = jobs, failing("post-install", 0)
		o.runOnce(t, nil, nil)
		o.hook = nil
		o.runOnce(t, nil, nil)
		if slices.Contains(o.calls, hooked+"pre-install/1") {
			t.Errorf("the new workflow ran %v", o.calls)
		}
		o.expectPhase(t, wire.AddonSynced)
	})
}

func TestProgressMessage(t *testing.T) {
	hooks := []wire.AddonHook{{Event: "pre-install", Kind: "Job", Name: "check"}, {Event: "post-install", Kind: "Job", Name: "seed"}}
	for _, c := range []struct {
		done    int
		applied bool
		rest    string
		want    string
	}{
		{0, false, "1 object", "hook 1 of 2, pre-install Job check; then 1 object"},
		{0, false, "", "hook 1 of 2, pre-install Job check"},
		{1, false, "1 object", "1 object; then hook 2 of 2, post-install Job seed"},
		{1, false, "", "hook 2 of 2, post-install Job seed"},
		{1, true, "1 object", "hook 2 of 2, post-install Job seed"},
	} {
		o := execution{run: &run{}, hooks: hooks}
		if got := o.progressMessage(&wire.AddonSync{Pre: c.done, Applied: c.applied}, c.rest); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
