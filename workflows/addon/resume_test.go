package addon

import (
	"maps"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// beforeUpgrade returns an installed add-on with automatic rollback, whose source has changed.
func beforeUpgrade(t *testing.T) (*fake, *State) {
	t.Helper()

	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.content = "v2"
	o.claim.Inputs = "in2"
	o.claim.RollbackAfter = time.Minute
	o.claim.LastHealthy = 1

	return o, state
}

// supersedeAfterWrites makes the workflow read the Addon again once the upgrade is written. If the apply loses its
// result, it fails itself. Otherwise the status write that follows it does.
func (o *fake) supersedeAfterWrites(losesResult bool) {
	o.fail = func(name string) error {
		o.mu.Lock()
		defer o.mu.Unlock()

		if losesResult && name == applied+wire.PartAll {
			o.live = o.content
		}

		if o.live != o.content {
			return nil
		}

		o.fail = nil

		return failure(wire.FailureSuperseded)
	}
}

func TestAnUpgradeThatResumesAfterItsWritesIsVerified(t *testing.T) {
	for name, c := range map[string]struct{ approved, losesResult bool }{
		"automatic":                {},
		"approved":                 {approved: true},
		"automatic without result": {losesResult: true},
	} {
		t.Run(name, func(t *testing.T) {
			o, state := beforeUpgrade(t)
			if c.approved {
				o.claim.ManualSync = true
				state = o.runOnce(t, state, wake)
				o.approve(o.claim.Stored.PlanHash, "ann")
			}

			var (
				checked string
				stored  wire.AddonSets
			)

			o.supersedeAfterWrites(c.losesResult)
			o.verify = func(in wire.AddonVerifyInput) wire.AddonHealth {
				checked = in.Inventory
				stored = o.claim.Stored.Sets

				return wire.AddonHealth{Status: wire.Healthy, Passed: true}
			}

			o.runOnce(t, state, wake)
			o.expectPhase(t, wire.AddonSynced)

			if checked != "exact-v2" || stored.Inventory != checked || stored.Render != "render-v2" {
				t.Errorf("checked the inventory %q while the status had %+v, want the upgrade's inventory and render", checked, stored)
			}

			if got := o.history[len(o.history)-1].Message; got != "1 objects" {
				t.Errorf("the history says %q, want the summary of the whole plan", got)
			}
		})
	}
}

func TestASignalAtTheEndOfAnApplyKeepsItsResult(t *testing.T) {
	o, state := beforeUpgrade(t)

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		wake(env)

		o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
			o.signalsResult.Store(true)

			return nil
		}
	})
	o.expectPhase(t, wire.AddonSynced)

	if len(o.history) != 2 || o.history[1].Message != "1 objects" {
		t.Errorf("history = %+v, want the summary of the upgrade's plan", o.history)
	}
}

// Only the apply's inventory says which prunes are postponed. With the earlier one, a new plan would delete those objects.
func TestTheStatusHasTheAppliedInventoryWhileAnUpgradeFinishes(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.hooks = jobs

	stored := map[string]string{}

	o.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
		stored[in.Event] = o.claim.Stored.Sets.Inventory

		return wire.AddonHookResult{}
	}
	o.verify = func(wire.AddonVerifyInput) wire.AddonHealth {
		stored["check"] = o.claim.Stored.Sets.Inventory

		return wire.AddonHealth{Status: wire.Healthy, Passed: true}
	}

	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)

	want := map[string]string{"pre-upgrade": "before-v2", "post-upgrade": "exact-v2", "check": "exact-v2"}
	if !maps.Equal(stored, want) {
		t.Errorf("inventories = %v, want %v", stored, want)
	}
}

func TestAResumedUpgradeGoesOnToItsPostponedPrunes(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.retired = true
	o.supersedeAfterWrites(true)

	checked := 0

	o.verify = func(wire.AddonVerifyInput) wire.AddonHealth {
		checked = len(o.calls)

		return wire.AddonHealth{Status: wire.Healthy, Passed: true}
	}

	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)

	if later := o.calls[checked:]; checked == 0 || !slices.Contains(later, wire.ActivityAddonPreview) {
		t.Errorf("calls after the health check = %q, want a preview that plans the prunes", later)
	}
}

func TestAnUpgradeWithNoWritesLeftFinishes(t *testing.T) {
	const resumed = "1 objects"

	for name, c := range map[string]struct {
		interrupt  func(o *fake)
		wantChecks int
	}{
		"manualSync is turned on": {func(o *fake) {
			o.supersedeAfterWrites(false)
			o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
				o.claim.ManualSync = true

				return nil
			}
		}, 1},
		"an object to prune has changed": {func(o *fake) {
			o.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
				o.live = o.content

				return &wire.AddonApplied{Moved: "Service demo/old has another owner"}
			}
		}, 1},
		"without automatic rollback": {func(o *fake) {
			o.claim.RollbackAfter = 0
			o.supersedeAfterWrites(true)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			o, state := beforeUpgrade(t)
			checks := 0

			c.interrupt(o)
			o.verify = func(wire.AddonVerifyInput) wire.AddonHealth {
				checks++

				return wire.AddonHealth{Status: wire.Healthy, Passed: true}
			}

			o.runOnce(t, state, wake)
			o.expectPhase(t, wire.AddonSynced)

			if last := o.history[len(o.history)-1]; checks != c.wantChecks || last.Outcome != wire.OutcomeSucceeded || last.Message != resumed {
				t.Errorf("%d health checks and the history %+v, want %d and a last entry %q", checks, o.history, c.wantChecks, resumed)
			}
		})
	}
}
