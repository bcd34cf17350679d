package proxy

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// bannable returns a healthy proxy at 127.64.0.1 with a limit of five ban reports. Its replacements get the
// addresses in hosts.
func bannable(t *testing.T, hosts ...string) (*fake, *State) {
	t.Helper()
	o := newFake()
	o.hosts = append([]string{"127.64.0.1"}, hosts...)
	o.claim.Bans = &wire.BanLimit{Count: 5, Window: 10 * time.Minute}
	state := o.runOnce(t, nil, nil)
	return o, o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		h := wire.Health{Incarnation: state.Ledger[0].Incarnation, Healthy: true, Verdict: "healthy", ProbedAt: now}
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalHealth, h) }, time.Minute)
	})
}

// signalLease sends the API's lease signal after a minute.
func signalLease(env *testsuite.TestWorkflowEnvironment) {
	env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalLease, nil) }, time.Minute)
}

// expectCalls checks the activities of the last run.
func (o *fake) expectCalls(t *testing.T, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, o.calls); diff != "" {
		t.Errorf("activities (-want +got):\n%s", diff)
	}
}

func (o *fake) provisionedReason() string {
	return condition(o.claim.Stored.Conditions, wire.ConditionProvisioned).Reason
}

func TestABannedAddressIsReplaced(t *testing.T) {
	o, state := bannable(t, "127.64.0.2")
	o.claim.DrainTimeout = time.Minute
	o.bans = 4
	state = o.runOnce(t, state, signalLease)
	o.expectCalls(t, wire.ActivityClaim, wire.ActivityBans)
	o.bans = 5
	o.runOnce(t, state, signalLease)
	o.expectCalls(t,
		wire.ActivityClaim, wire.ActivityBans, wire.ActivityReplace, wire.ActivityClaim,
		wire.ActivityPublish, wire.ActivityDrained,
		wire.ActivityPublish, wire.ActivityDelete, wire.ActivityAwaitDeletion,
		wire.ActivityPublish, wire.ActivityCreate, wire.ActivityPublish)
	got := []string{o.claim.Replace, o.claim.Stored.ObservedReplace, o.claim.Stored.Host, o.provisionedReason()}
	if diff := cmp.Diff([]string{firstBan, firstBan, "127.64.0.2", wire.ReasonCreated}, got); diff != "" {
		t.Errorf("annotation, observed, host and reason (-want +got):\n%s", diff)
	}
}

func TestTheSameAddressIsReplacedThreeTimes(t *testing.T) {
	t.Run("the provider has no other address", func(t *testing.T) {
		o, state := bannable(t)
		o.bans = 5
		state = o.runOnce(t, state, signalLease)
		if deletions := count(o.calls, wire.ActivityDelete); deletions != 3 || o.provisionedReason() != wire.ReasonSameAddress || o.claim.Stored.Host != "127.64.0.1" {
			t.Errorf("%d deletions, status %+v", deletions, o.claim.Stored)
		}
		o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			signalLease(env)
			env.RegisterDelayedCallback(func() {
				o.expectCalls(t) // no activities
				env.SignalWorkflow(wire.SignalChanged, nil)
			}, time.Hour)
		})
	})
	t.Run("the provider assigns a new address on the second try", func(t *testing.T) {
		o, state := bannable(t, "127.64.0.1", "127.64.0.2")
		o.bans = 5
		o.runOnce(t, state, signalLease)
		if deletions := count(o.calls, wire.ActivityDelete); deletions != 2 || o.provisionedReason() != wire.ReasonCreated || o.claim.Stored.Host != "127.64.0.2" {
			t.Errorf("%d deletions, status %+v", deletions, o.claim.Stored)
		}
	})
	t.Run("a probe finds the same exit address", func(t *testing.T) {
		o, state := bannable(t, "127.64.0.2", "127.64.0.3")
		state.Health.ExitIP, o.bans = "203.0.113.7", 5
		state = o.runOnce(t, state, signalLease)
		o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			h := wire.Health{Incarnation: state.Ledger[0].Incarnation, Healthy: true, Verdict: "healthy", ExitIP: "203.0.113.7", ProbedAt: now}
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalHealth, h) }, time.Minute)
		})
		if o.claim.Replace != "bans/2/203.0.113.7 banned: 5 reports within 10m0s" || o.claim.Stored.Host != "127.64.0.3" {
			t.Errorf("annotation %s, status %+v", o.claim.Replace, o.claim.Stored)
		}
	})
}

func count(calls []string, name string) (n int) {
	for _, c := range calls {
		if c == name {
			n++
		}
	}
	return n
}

func TestIrrelevantLeaseSignalRunsNoActivity(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		signalLease(env)
		env.RegisterDelayedCallback(func() {
			o.expectCalls(t)
			env.SignalWorkflow(wire.SignalChanged, nil)
		}, time.Hour)
	})
}

// An unresponsive API must not block other work, and the workflow eventually stops querying it.
func TestBanCountWithUnresponsiveAPI(t *testing.T) {
	unavailable := func(o *fake) {
		o.bans = 5
		o.fail = func(name string) error {
			if name == wire.ActivityBans {
				return temporal.NewApplicationErrorWithOptions("why", wire.FailureNotYet, temporal.ApplicationErrorOptions{NextRetryDelay: 15 * time.Second})
			}
			return nil
		}
	}
	t.Run("the workflow gives up until the next lease signal", func(t *testing.T) {
		o, state := bannable(t, "127.64.0.2")
		unavailable(o)
		state = o.runOnce(t, state, signalLease)
		if state.Suspicion != nil || slices.Contains(o.calls, wire.ActivityReplace) {
			t.Errorf("suspicion %+v after calls %v", state.Suspicion, o.calls)
		}
		o.fail = nil
		o.runOnce(t, state, signalLease)
		if o.claim.Stored.Host != "127.64.0.2" {
			t.Errorf("status %+v after the next lease signal", o.claim.Stored)
		}
	})
	t.Run("a probe result is published and the query resumes", func(t *testing.T) {
		o, state := bannable(t, "127.64.0.2")
		unavailable(o)
		var phase string
		o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			signalLease(env)
			h := wire.Health{Incarnation: state.Ledger[0].Incarnation, Verdict: "dead", ProbedAt: now}
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalHealth, h) }, 80*time.Second)
			env.RegisterDelayedCallback(func() {
				o.mu.Lock()
				defer o.mu.Unlock()
				phase, o.fail = o.claim.Stored.Phase, nil
			}, 2*time.Minute)
		})
		if phase != wire.PhaseUnhealthy || o.claim.Stored.Host != "127.64.0.2" {
			t.Errorf("phase %s, status %+v", phase, o.claim.Stored)
		}
	})
	t.Run("a deletion proceeds", func(t *testing.T) {
		o, state := bannable(t)
		unavailable(o)
		var clock *testsuite.TestWorkflowEnvironment
		var deleted time.Time
		state = o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			clock = env
			signalLease(env)
			env.RegisterDelayedCallback(func() {
				o.mu.Lock()
				defer o.mu.Unlock()
				o.claim.Deleting, o.claim.Inputs, deleted = true, "in2", env.Now()
				env.SignalWorkflow(wire.SignalChanged, nil)
			}, 80*time.Second)
		})
		if took := clock.Now().Sub(deleted); state != nil || !o.released || took > time.Minute {
			t.Errorf("state %+v, released %v after %s", state, o.released, took)
		}
	})
}

func TestLeaseSignalDuringBanCountTriggersRecount(t *testing.T) {
	o, state := bannable(t, "127.64.0.2")
	o.bans = 4
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		signalLease(env)
		env.SetOnActivityStartedListener(func(info *activity.Info, _ context.Context, _ converter.EncodedValues) {
			if info.ActivityType.Name == wire.ActivityBans && count(o.calls, wire.ActivityBans) == 0 {
				env.SignalWorkflow(wire.SignalLease, nil)
			}
		})
		env.SetOnActivityCompletedListener(func(info *activity.Info, _ converter.EncodedValue, _ error) {
			if info.ActivityType.Name == wire.ActivityBans { // the fifth report arrives after the API has responded
				o.bans = 5
			}
		})
	})
	want := []string{wire.ActivityClaim, wire.ActivityBans, wire.ActivityBans, wire.ActivityReplace}
	if diff := cmp.Diff(want, o.calls[:min(len(o.calls), len(want))]); diff != "" {
		t.Errorf("activities (-want +got):\n%s", diff)
	}
}

// Every lease signal adds a history event, even if it is ignored.
func TestContinuesAsNewWhenLeaseSignalsFillHistory(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	after := o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() {
			env.SetContinueAsNewSuggested(true)
			env.SignalWorkflow(wire.SignalLease, nil)
		}, time.Minute)
	})
	o.expectCalls(t)
	if diff := cmp.Diff(state, after); diff != "" {
		t.Errorf("the state of the next run (-want +got):\n%s", diff)
	}
}
