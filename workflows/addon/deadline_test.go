package addon

import (
	"context"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// editWithoutWrites gives the source new content that renders the objects of v2.
func editWithoutWrites(o *fake) {
	o.content = "v3"
	o.adjust = func(p *wire.AddonPreview) {
		if p.Hash == "v3" && o.live == "v2" {
			*p = wire.AddonPreview{Revision: p.Revision, Hash: p.Hash, Render: p.Render, Lifecycle: p.Lifecycle, Counts: wire.AddonCounts{Unchanged: 4}}
		}
	}
}

// recordDeadlines returns the deadline of each check that follows.
func (o *fake) recordDeadlines() *[]time.Time {
	var deadlines []time.Time

	verdictOf := o.verify
	o.verify = func(in wire.AddonVerifyInput) wire.AddonHealth {
		deadlines = append(deadlines, in.Deadline)

		return verdictOf(in)
	}

	return &deadlines
}

func TestSuccessorInheritsTheHealthCheck(t *testing.T) {
	for name, test := range map[string]struct {
		edit    func(*fake)
		history string
	}{
		"without writes": {editWithoutWrites, "v2 Failed, v3 Failed, v1 Succeeded"},
		"without writes, with manualSync": {func(o *fake) {
			editWithoutWrites(o)
			o.claim.ManualSync = true
		}, "v2 Failed, v3 Failed, v1 Succeeded"},
		"without writes, and without rollbacks": {func(o *fake) {
			editWithoutWrites(o)
			o.claim.RollbackAfter = 0
		}, "v2 Failed, v3 Succeeded"},
		"as an install under another release name": {func(o *fake) {
			o.content = "v3"
			o.verify = func(wire.AddonVerifyInput) wire.AddonHealth { return wire.AddonHealth{Status: "Degraded"} }
			o.adjust = func(p *wire.AddonPreview) {
				if p.Hash == "v3" {
					p.Lifecycle = wire.LifecycleInstall
				}
			}
		}, "v2 Failed, v3 Failed, v1 Succeeded"},
	} {
		t.Run(name, func(t *testing.T) {
			o, state := beforeUpgrade(t)
			crashes(o)
			o.runOnce(t, state, o.editDuring(verified, test.edit))
			o.expectHistory(t, test.history)
		})
	}
}

func TestChangeWithoutWritesInheritsTheCheckFromAFailedRollback(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
		if in.Plan == "stored-rollback" {
			return &wire.AddonApplied{Failed: "refused"}
		}

		return nil
	}
	crashes(o)
	o.runOnce(t, state, wake)

	s := State{Version: Version, Stored: o.claim.Stored, Sync: o.claim.Stored.Sync}
	if j := s.jobOf(o.claim, &wire.AddonPreview{Hash: "v3", Lifecycle: wire.LifecycleUpgrade}); j.Kind != jobApply {
		t.Errorf("job = %+v after the sync %+v, want a sync with a health check", j, s.Sync)
	}
}

func TestInheritedCheckDoesNotWaitForTheApprovalOfDrift(t *testing.T) {
	c := wire.AddonClaim{ManualSync: true, RollbackAfter: time.Minute, LastHealthy: 1}
	p := &wire.AddonPreview{Hash: "v3", Lifecycle: wire.LifecycleUpgrade, Plan: "drift", PlanHash: "plan-drift", Writes: 1}
	s := State{Version: Version, Sync: &wire.AddonSync{
		Hash: "v3", Render: "render-v3", Lifecycle: wire.LifecycleUpgrade, Unchecked: true, Applied: true, HealthyBy: now.Unix(),
	}}

	j := s.jobOf(c, p)
	pin := s.pinOf(c, p)

	if j.Kind != jobApply || !pin.Applied || pin.HealthyBy != now.Unix() {
		t.Errorf("job = %+v, pin = %+v; want the check without the writes", j, pin)
	}
}

func TestChangeWithoutWritesGetsNoTimeFromARollback(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
		if in.Plan == "stored-rollback" {
			return &wire.AddonApplied{Failed: "refused"}
		}

		return nil
	}
	crashes(o)
	state = o.runOnce(t, state, wake)

	// A source that differs from the rejected one is previewed instead of the rollback.
	o.edited(func(o *fake) {
		o.adjust = func(p *wire.AddonPreview) {
			if o.claim.Stored.Rollback.SourceHash != "v3" {
				*p = wire.AddonPreview{Revision: "demo-v3", Hash: "v3", Render: "render-v3", Lifecycle: wire.LifecycleUpgrade}
			}
		}
	})

	var started time.Time

	deadlines := o.recordDeadlines()

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		started = env.Now()
		wake(env)
	})

	if len(*deadlines) == 0 || (*deadlines)[0].Sub(started) > o.claim.RollbackAfter/2 {
		t.Errorf("deadlines = %v, want the time of the edit, %s", *deadlines, started)
	}
}

// suspendedInHealthWait returns an upgrade that will fail its check, and its deadline.
func suspendedInHealthWait(t *testing.T) (*fake, *State, time.Time) {
	t.Helper()

	o, state := beforeUpgrade(t)
	crashes(o)
	state = o.runOnce(t, state, slowly(o, verified, func(context.Context, wire.AddonVerifyInput) (wire.AddonHealth, error) {
		return o.health, nil
	}, func(o *fake) { o.claim.Suspended = true }))

	return o, state, time.Unix(o.claim.Stored.Sync.HealthyBy, 0)
}

func TestDeadlineAfterASuspension(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*fake)
		want time.Duration
	}{
		"a longer timeout":        {func(o *fake) { o.claim.RollbackAfter = 30 * time.Minute }, 29 * time.Minute},
		"a shorter timeout":       {func(o *fake) { o.claim.RollbackAfter = 20 * time.Second }, -40 * time.Second},
		"a change without writes": {editWithoutWrites, 0},
		"both": {func(o *fake) {
			editWithoutWrites(o)
			o.claim.RollbackAfter = time.Hour
		}, 59 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			o, state, before := suspendedInHealthWait(t)
			deadlines := o.recordDeadlines()

			o.edited(test.edit)
			state = o.runOnce(t, state, wake)
			shown := time.Unix(o.claim.Stored.Sync.HealthyBy, 0)

			o.edited(func(o *fake) { o.claim.Suspended = false })
			o.runOnce(t, state, wake)

			if len(*deadlines) != 1 || (*deadlines)[0].Sub(before) != test.want || shown.Sub(before) != test.want {
				t.Errorf("the deadline %s was shown as %s and checked as %v, want it moved by %s", before, shown, *deadlines, test.want)
			}
		})
	}
}

func TestTimeoutThatIsRaisedAsTheCheckEndsPreventsTheRollback(t *testing.T) {
	o, state := beforeUpgrade(t)
	crashes(o)

	o.runOnce(t, state, o.editDuring(verified, func(o *fake) {
		o.claim.RollbackAfter = time.Hour
		o.verify = func(in wire.AddonVerifyInput) wire.AddonHealth {
			return wire.AddonHealth{Status: "Degraded", Passed: time.Until(in.Deadline) > 30*time.Minute}
		}
	}))
	o.expectHistory(t, "v2 Failed, v2 Succeeded")
}

func TestEditOfHookTimeoutRetainsTheHooksStart(t *testing.T) {
	var restarted wire.AddonHookInput

	o, state := beforeUpgrade(t)
	o.hooks = jobs[1:2]
	o.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
		restarted = in

		return wire.AddonHookResult{}
	}
	o.runOnce(t, state, slowly(o, wire.ActivityAddonHook, o.runHook, func(o *fake) { o.claim.HookTimeout = time.Hour }))

	// In virtual time, the hook begins a second before the edit, and ends with it.
	if ran := o.hookRuns[0].At.Sub(wholeSeconds(restarted.Began)); ran != time.Second {
		t.Errorf("the hook began %s before its end, want 1s", ran)
	}
}

func TestUpgradeIsRolledBackIfItsFixStopsForAnApproval(t *testing.T) {
	o, state := beforeUpgrade(t)
	crashes(o)

	o.hooks = jobs[:2]
	o.adjust = func(p *wire.AddonPreview) {
		if p.Hash != "v3" {
			p.Hooks = nil
		}
	}

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		o.editDuring(verified, func(o *fake) {
			edit(o)
			o.editDuring(migration, func(o *fake) { o.claim.ManualSync = true })(env)
		})(env)
	})

	if st := o.claim.Stored; o.live != "v1" || st.WaitingFor != "Approval" || st.Revision != "demo-v3" {
		t.Errorf("the cluster runs %s, and %s waits for %q; want v1, and an approval of v3; statuses:\n%s", o.live, st.Revision, st.WaitingFor, strings.Join(o.statuses, "\n"))
	}
}
