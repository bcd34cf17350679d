package addon

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

// upgradeDuringDrift defines v2, whose previews take 12 seconds, while an object drifts every 8 seconds for 10 minutes.
// It returns the number of previews until v2 is applied or offered.
func (o *fake) upgradeDuringDrift(t *testing.T, state *State) (previews int) {
	t.Helper()

	o.content = "v2"
	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		const anything = "mock.Anything"

		env.OnActivity(wire.ActivityAddonPreview, anything, anything).After(12 * time.Second).Return(
			func(context.Context, wire.AddonPreviewInput) (wire.AddonPreview, error) {
				o.mu.Lock()
				defer o.mu.Unlock()

				if o.claim.Stored.Revision != "demo-v2" {
					previews++
				}

				return o.preview(false), nil
			})
		wake(env)

		for at := 8 * time.Second; at < 10*time.Minute; at += 8 * time.Second {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, wire.AddonDrift{Objects: []string{"ConfigMap a"}}) }, at)
		}
	})

	return previews
}

func TestDriftDiscardsAtMostOnePlan(t *testing.T) {
	for name, tt := range map[string]struct {
		heal     func(h *wire.AddonHealed, n int)
		previews int
	}{
		"an edit":                          {func(*wire.AddonHealed, int) {}, 1},
		"a heal that requests a reconcile": {func(h *wire.AddonHealed, _ int) { h.Reconcile = true }, 1},
		"a deletion":                       {func(h *wire.AddonHealed, n int) { h.Inventory = fmt.Sprint("recreated-", n) }, 2},
		"a rotated value":                  {func(h *wire.AddonHealed, n int) { h.Render = fmt.Sprint("rotated-", n) }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			o := newFake()
			state := o.runOnce(t, nil, nil)

			heals := 0
			o.heal = func(h *wire.AddonHealed) {
				heals++
				h.Inventory = o.claim.Stored.Sets.Inventory
				tt.heal(h, heals)
			}

			o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
				if !in.OverwritesDrift {
					t.Error("drift would stop the automatic sync")
				}

				return nil
			}

			if previews := o.upgradeDuringDrift(t, state); previews != tt.previews || o.live != "v2" {
				t.Errorf("%s is live after %d previews, want v2 after %d", o.live, previews, tt.previews)
			}

			if heal := slices.Index(o.calls, wire.ActivityAddonHeal); heal < 0 || heal > slices.Index(o.calls, applied+wire.PartAll) {
				t.Errorf("activities = %v, want a heal before the apply", o.calls)
			}
		})
	}
}

func TestHealDuringAPreviewLeavesTheOfferedHashValid(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)

	// The hash of a real plan covers this time.
	synced := now.Add(-time.Hour)
	state.Stored.LastSynced = synced
	o.claim.Stored.LastSynced = synced
	o.mass = "deletes most objects"
	o.heal = func(h *wire.AddonHealed) { h.Inventory = o.claim.Stored.Sets.Inventory }

	if previews := o.upgradeDuringDrift(t, state); previews != 1 {
		t.Errorf("the plan was offered after %d previews, want 1", previews)
	}

	if s := o.claim.Stored; s.Phase != wire.AddonOutOfSync || !s.LastSynced.Equal(synced) {
		t.Errorf("phase = %s, lastSynced = %s; want OutOfSync and %s", s.Phase, s.LastSynced, synced)
	}
}

func TestApprovedPlanDoesNotOverwriteDrift(t *testing.T) {
	o := newFake()
	o.claim.ManualSync = true
	state := o.runOnce(t, nil, nil)

	var got []bool

	o.apply = func(in wire.AddonApplyInput) *wire.AddonApplied {
		got = append(got, in.OverwritesDrift)

		return nil
	}

	o.approve(o.claim.Stored.PlanHash, "ann")
	o.runOnce(t, state, wake)

	if !slices.Equal(got, []bool{false}) {
		t.Errorf("overwritesDrift of the applies = %v, want [false]", got)
	}
}

// The health of the restored objects is polled from that time on.
func TestHealOfAnIdleAddonMovesLastSynced(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)

	synced := now.Add(-time.Hour)
	state.Stored.LastSynced = synced
	o.claim.Stored.LastSynced = synced

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, wire.AddonDrift{Objects: []string{"ConfigMap a"}}) }, time.Second)
	})

	if got := o.claim.Stored.LastSynced; !got.After(synced) {
		t.Errorf("lastSynced = %s, want the time of the heal", got)
	}
}
