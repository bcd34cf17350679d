package addon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/deploy/local/localtest"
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
		"an edit":                          {func(*wire.AddonHealed, int) {}, 2},
		"a heal that requests a reconcile": {func(h *wire.AddonHealed, _ int) { h.Reconcile = true }, 2},
		"a heal that writes nothing":       {func(h *wire.AddonHealed, _ int) { h.Summary = "" }, 1},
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

func TestPlanIsOfferedDespiteDrift(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.mass = "deletes most objects"

	if previews := o.upgradeDuringDrift(t, state); previews != 2 || o.claim.Stored.Phase != wire.AddonOutOfSync {
		t.Errorf("phase = %s after %d previews, want OutOfSync after 2", o.claim.Stored.Phase, previews)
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

func TestAHealIsRecordedAlthoughItsOperationIsCanceled(t *testing.T) {
	t.Parallel()

	p := newPlayer(t, localtest.TemporalClient(t), "canceled-during-a-heal")
	p.heal = func(*wire.AddonHealed) {
		p.must(p.Client.CancelWorkflow(t.Context(), p.operationID(wire.WorkflowAddonSync, 2), ""))
	}

	p.failApplies(4)
	localtest.ExpectOperations(t, p.Client, p.Name, "sync Failed, sync Running")

	p.Signal(wire.SignalChanged, wire.AddonDrift{Objects: []string{"ConfigMap a"}})
	p.until("the heal is in the history", func(o *fake) bool { return strings.Contains(fmt.Sprint(o.history), "healed: ") })
}
