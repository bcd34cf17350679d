package addon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/wire"
)

// publishEnd publishes a history entry, twice, as after a lost reply. change edits the claimed status.
func (w *world) publishEnd(end wire.AddonSyncEnd, change func(*wire.AddonStatus)) {
	w.t.Helper()

	w.Log = localtest.Quiet()
	w.Workflows = &fakeWorkflows{}
	end.At = w.Now()
	end.Outcome = wire.OutcomeSucceeded

	in := wire.AddonPublishInput{Addon: w.ref, Status: w.claimed(), Ended: &end}
	in.Status.Sequence++
	change(&in.Status)

	w.must(w.Publish(w.t.Context(), in))
	w.must(w.Publish(w.t.Context(), in))
}

func (w *world) claimed() wire.AddonStatus {
	w.t.Helper()

	claim, err := w.Claim(w.t.Context(), w.ref)
	w.must(err)

	return claim.Stored
}

// healAll corrects the drift and publishes that, as the workflow does.
func (w *world) healAll() {
	w.t.Helper()

	healed, err := w.Heal(w.t.Context(), wire.AddonDrift{Addon: w.ref, Objects: []string{wire.AllObjects}})
	w.must(err)
	w.publishEnd(wire.AddonSyncEnd{Message: healed.Summary, Corrected: healed.Corrected}, func(s *wire.AddonStatus) { s.Sets.Inventory = healed.Inventory })
}

func (w *world) wantWarning(want string) {
	w.t.Helper()

	if diff := cmp.Diff(strings.ReplaceAll(want, "NS", w.ns), w.object().Status.Warning); diff != "" {
		w.t.Errorf("warning (-want +got):\n%s", diff)
	}
}

const colorIsContested = `ConfigMap NS/a: somebody keeps changing /data/color; stop it, or add to ignoreDifferences: ` +
	`{group: "", kind: ConfigMap, namespace: "NS", name: "a", jsonPointers: ["/data/color"]}`

func TestContestedFieldWarnsUntilTheConflictEnds(t *testing.T) {
	ignore := func(name, pointer string) func(*world) {
		return func(w *world) {
			w.spec(func(s *addons.AddonSpec) {
				s.IgnoreDifferences = []addons.IgnoredDifference{{Kind: "ConfigMap", Name: name, JSONPointers: []string{pointer}}}
			})
		}
	}

	wait := func(d time.Duration) func(*world) {
		return func(w *world) { w.Now = func() time.Time { return time.Now().Add(d) } }
	}

	for name, tt := range map[string]struct {
		then func(*world)
		want string
	}{
		"the longest backoff":       {wait(6 * time.Minute), colorIsContested + "; other"},
		"the writer stops":          {wait(11 * time.Minute), "other"},
		"the field is ignored":      {ignore("a", "/data/color"), "other"},
		"its parent is ignored":     {ignore("", "/data"), "other"},
		"another field is ignored":  {ignore("a", "/data/col"), colorIsContested + "; other"},
		"another object is ignored": {ignore("b", "/data/color"), colorIsContested + "; other"},
		"a new release": {func(w *world) {
			w.publishEnd(wire.AddonSyncEnd{}, func(s *wire.AddonStatus) { s.AppliedHash = "next" })
		}, colorIsContested + "; other"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
			w.syncAndPublish()
			w.status(func(s *addons.AddonStatus) { s.Warning = "other" })

			for range 3 {
				w.wantWarning("other")
				w.patch(configMap("a", ""), `{"data":{"color":"red"}}`)
				w.healAll()
			}

			w.wantWarning(colorIsContested + "; other")
			tt.then(w)

			if got := w.claimed().Warning; got != "other" {
				t.Errorf("the workflow reads the warning %q, want only its own", got)
			}

			w.wantWarning(tt.want)
		})
	}
}

func TestRepeatedDeletionWarnsWithoutAField(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncAndPublish()

	for range 3 {
		w.must(w.admin.Delete(t.Context(), w.live(configMap("a", ""))))
		w.healAll()
	}

	w.wantWarning("ConfigMap NS/a: another writer keeps deleting it or its ownership labels; stop that writer, or remove the object from the source")
}

func TestFieldThatKeepsOutdatingAWaitingPlanWarns(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{ManualSync: true}, configMap("a", "blue"))
	w.syncAndPublish()
	w.wantWarningAfterOutdatedPlans()
}

func TestFieldThatKeepsOutdatingAWaitingUpgradeWarns(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{ManualSync: true}, configMap("a", "blue"))
	w.syncAndPublish()
	w.source.manifests = append(w.source.manifests, configMap("b", "red"))
	w.wantWarningAfterOutdatedPlans()
}

func (w *world) wantWarningAfterOutdatedPlans() {
	w.Log = localtest.Quiet()
	w.Workflows = &fakeWorkflows{}

	// A plan that stays the same counts for nothing.
	for _, color := range []string{"red", "red", "red", "red", "green", "white", "black"} {
		w.wantWarning("")
		w.patch(configMap("a", ""), `{"data":{"color":"`+color+`"}}`)

		p := w.preview()
		in := wire.AddonPublishInput{Addon: w.ref, Status: w.claimed(), Render: p.Render}
		in.Status.Sequence++
		in.Status.Phase = wire.AddonOutOfSync
		in.Status.PlanHash = p.PlanHash
		in.Status.Sets.Plan = p.Plan
		in.Status.ObservedGeneration = w.object().Generation
		w.must(w.Publish(w.t.Context(), in))
	}

	w.wantWarning(colorIsContested)
}

func TestFieldThatReturnsAfterEachApprovalWarns(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{ManualSync: true}, configMap("a", "blue"))
	w.syncAndPublish()

	for range 3 {
		w.wantWarning("")
		w.patch(configMap("a", ""), `{"data":{"color":"red"}}`)

		p := w.preview()
		w.beginSync(p)
		w.status(func(s *addons.AddonStatus) { s.Sync.Plan = p.Plan })
		w.apply(p, wire.PartAll)
		w.publishEnd(wire.AddonSyncEnd{Approver: wire.Approver{Name: "ann"}}, func(s *wire.AddonStatus) { s.Sync = nil })
	}

	w.wantWarning(colorIsContested)
}

func TestHealsDisplaceNoSync(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
	w.syncAndPublish()

	var want, got []string

	for i := range 10 {
		want = append(want, fmt.Sprint("sync ", i))
		w.publishEnd(wire.AddonSyncEnd{Message: want[i]}, func(s *wire.AddonStatus) { s.AppliedHash = want[i] })
	}

	for i := range 12 {
		want = append(want, fmt.Sprint("heal ", i))
		w.publishEnd(wire.AddonSyncEnd{Message: fmt.Sprint("heal ", i)}, func(*wire.AddonStatus) {})
	}

	for _, e := range w.object().Status.History {
		got = append(got, e.Message)
	}

	if diff := cmp.Diff(slices.Delete(want, 10, 12), got); diff != "" {
		t.Errorf("history (-want +got):\n%s", diff)
	}
}

func TestDriftStopsNoAutomaticSync(t *testing.T) {
	object := configMap("a", "")
	edit := func(w *world) { w.patch(object, `{"data":{"color":"black"}}`) }
	remove := func(w *world) { w.must(w.admin.Delete(w.t.Context(), w.live(object))) }

	for name, tt := range map[string]struct {
		drift    func(*world)
		lookedUp bool
		want     string
	}{
		"an edit":    {drift: edit, want: "green"},
		"a deletion": {drift: remove, want: "green"},
		"an edit before every write": {want: "green", drift: func(w *world) {
			var again func()

			again = func() {
				w.patch(object, fmt.Sprintf(`{"data":{"color":"c%d"}}`, w.writes.Load()))
				w.beforeWrite.Store(&again)
			}

			w.beforeWrite.Store(&again)
		}},
		"a value that the chart looks up": {drift: edit, lookedUp: true, want: "black"},
		"someone else's object": {want: "black", drift: func(w *world) {
			remove(w)
			w.create(configMap("a", "black"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, addons.AddonSpec{}, configMap("a", "blue"))
			if tt.lookedUp {
				w.Previewer.Sources = &lookupSource{fakeSource: w.source}
			}

			w.syncOnce()
			w.source.manifests = []string{configMap("a", "green")}

			p := w.preview()
			w.beginSync(p)
			tt.drift(w)

			done, err := w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll, OverwritesDrift: true})
			w.must(err)

			// Storing the inventory is a write too, so the last edit may follow the apply.
			written := done.Written == 1 && done.Moved == "" && done.Failed == ""
			if written != (tt.want == "green") || (w.beforeWrite.Load() == nil && w.color("a") != tt.want) {
				t.Errorf("applied %+v, color = %s, want %s", done, w.color("a"), tt.want)
			}
		})
	}
}
