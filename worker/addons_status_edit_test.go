package worker_test

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// writeStatus changes a status by hand, as kubectl edit --subresource=status does.
func (w *addonWorld) writeStatus(o *addons.Addon, change func(*addons.AddonStatus)) {
	w.t.Helper()
	w.must(retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		if err := w.live.Get(w.t.Context(), client.ObjectKeyFromObject(o), o); err != nil {
			return err
		}
		change(&o.Status)
		return w.live.Status().Update(w.t.Context(), o, client.FieldOwner("somebody"))
	}))
}

func TestManuallyEditedStatusIsRepaired(t *testing.T) {
	t.Parallel()
	editStatuses(t, "a future sequence", "a forged approved sync")
}

// editStatuses makes the named edits, or all if none is named, each to the status of its own add-on.
func editStatuses(t *testing.T, only ...string) {
	w := newAddonWorld(t)
	w.run()
	prunes := func(o *addons.Addon) { o.Spec.Prune = true }
	another := w.create(configMapManifest("shop", "another"), prunes)
	other := *w.await(another, "it is Synced", synced).Status.Sets
	tomorrow := metav1.NewTime(time.Now().Add(24 * time.Hour).Truncate(time.Second))
	var group sync.WaitGroup
	// All cases at once would overload the shared Temporal server, and its calls would time out.
	slots := make(chan struct{}, 3)
	start := func(what string, check func(*addons.Addon)) {
		if len(only) > 0 && !slices.Contains(only, what) {
			return
		}

		slots <- struct{}{}
		o := w.create(configMapManifest("shop", "blue"), prunes)
		group.Go(func() {
			defer func() { <-slots }()
			check(o)
		})
	}

	cases := map[string]func(*addons.AddonStatus){
		"another phase":                 func(s *addons.AddonStatus) { s.Phase = addons.PhaseUninstalling },
		"another plan":                  func(s *addons.AddonStatus) { s.Plan.Hash = "edited" },
		"an invalid render digest":      func(s *addons.AddonStatus) { s.Sets.Render = "edited" },
		"another add-on's render":       func(s *addons.AddonStatus) { s.Sets.Render = other.Render },
		"an inventory that is a render": func(s *addons.AddonStatus) { s.Sets.Render = s.Sets.Inventory },
		"a plan that is an inventory":   func(s *addons.AddonStatus) { s.Sets.Plan = s.Sets.Inventory },
		"no inventory":                  func(s *addons.AddonStatus) { s.Sets.Inventory = "" },
		"no sets":                       func(s *addons.AddonStatus) { s.Sets = nil },
		"a future generation":           func(s *addons.AddonStatus) { s.ObservedGeneration = 99 },
		"a future sequence":             func(s *addons.AddonStatus) { s.Phase, s.Sequence = addons.PhaseError, s.Sequence+1000 },
		"never adopted":                 func(s *addons.AddonStatus) { s.Adopted = false },
		"other content":                 func(s *addons.AddonStatus) { s.AppliedHash = "edited" },
		"a future lastSynced":           func(s *addons.AddonStatus) { s.Phase, s.LastSynced = addons.PhaseError, &tomorrow },
		"a forged approved sync": func(s *addons.AddonStatus) {
			s.Sync = &addons.SyncProgress{ID: "x", Hash: s.AppliedHash, PlanHash: "x", Who: "x", Pre: 5}
		},
		"a half-finished uninstall": func(s *addons.AddonStatus) {
			s.Sync = &addons.SyncProgress{ID: "x", Lifecycle: "delete", Applied: true}
		},
	}
	for _, what := range slices.Sorted(maps.Keys(cases)) {
		edit := cases[what]
		start(what, func(o *addons.Addon) {
			before := w.await(o, "it is Synced", synced)
			shop := w.configMap(o, "shop")
			w.writeStatus(o, edit)
			edited := o.Status.Sequence
			w.wake(o)
			after := w.await(o, "the status is rewritten after "+what, func(o *addons.Addon) bool { return synced(o) && o.Status.Sequence > edited })
			lastSync := cmpopts.IgnoreFields(addons.AddonStatus{}, "Sequence", "History", "LastSynced", "Conditions")
			if what == "other content" || what == "a half-finished uninstall" || what == "never adopted" {
				// After these edits the status says that the render is not applied, so the sync adds a second
				// release, and the first is no longer the running one.
				after.Status.Releases = after.Status.Releases[:1]
				before.Status.Releases[0].HealthySince = nil
			}
			if diff := cmp.Diff(before.Status, after.Status, lastSync); diff != "" {
				t.Errorf("after %s (-want +got):\n%s", what, diff)
			}
			if diff := cmp.Diff(shop, w.configMap(o, "shop")); diff != "" {
				t.Errorf("after %s the ConfigMap changed (-want +got):\n%s", what, diff)
			}
		})
	}
	for what, inventory := range map[string]string{"no digest": "edited", "another add-on's inventory": other.Inventory} {
		start(what, func(o *addons.Addon) {
			w.await(o, "it is Synced", synced)
			w.writeStatus(o, func(s *addons.AddonStatus) { s.Sets.Inventory = inventory })
			w.wake(o)
			w.await(o, "it reports the lost inventory after "+what, func(o *addons.Addon) bool {
				return o.Status.Phase == addons.PhaseError && strings.Contains(o.Status.Message, "the inventory is lost")
			})
		})
	}
	group.Wait()
	if got := w.configMap(another, "shop").Data["color"]; got != "another" {
		t.Errorf("the other add-on's color is %q", got)
	}
}

// TestApprovalCoversOnlyOnePlan writes a different plan into the status of a sync in progress.
func TestApprovalCoversOnlyOnePlan(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	r := racer{w, nil, w.create(configMapManifest("shop", "blue")+job("first", "pre-install"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
	blue := r.await(r.o, "a plan is pending", awaitingApproval).Status
	r.source.set(r.o.Name, configMapManifest("shop", "red")+job("first", "pre-install"))
	r.wake(r.o)
	red := r.await(r.o, "a different plan is pending", func(o *addons.Addon) bool { return awaitingApproval(o) && o.Status.Plan.Hash != blue.Plan.Hash }).Status
	r.patch(r.o, `{"spec":{"approve":"`+red.Plan.Hash+`"}}`)
	r.awaitJob(r.o, "first")
	r.must(r.temporal.TerminateWorkflow(t.Context(), wire.AddonID(addonRef(r.o)), "", "discard the plan in the workflow's state"))
	r.writeStatus(r.o, func(s *addons.AddonStatus) { s.Sets.Plan = blue.Sets.Plan })
	r.wake(r.o)
	r.completeJob(r.o, "first")
	after := r.await(r.o, "it is Synced", synced)
	if got := r.configMap(r.o, "shop").Data["color"]; got != "red" {
		t.Errorf("its object is %q, want red", got)
	}
	if h := after.Status.History; len(h) != 1 || h[0].Who != "somebody" || h[0].PlanHash != red.Plan.Hash {
		t.Errorf("the history is %+v, want a sync of plan %s", h, red.Plan.Hash)
	}
}
