//go:build soak

package worker_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/storage"
)

const notePatch = `{"metadata":{"annotations":{"rendimiento.ai/note":"looked at"}}}`

func TestSoakNamespaceDeletedDuringSync(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	o := w.createSuspended(namespaceManifest + configMapManifest("other", "red") + configMapManifest("shop", "red"))
	var once sync.Once
	w.before = func(r *http.Request) {
		if r.Method == http.MethodPatch && r.URL.Query().Get("dryRun") == "" && strings.Contains(r.URL.Path, "/"+o.Name+"/configmaps/") {
			once.Do(func() {
				if err := w.deleteNamespace(o.Name); err != nil {
					t.Error(err)
				}
			})
		}
	}
	w.run()
	w.resume(o)
	now := w.await(o, "the error is reported", failing(""))
	if h := now.Status.History; len(h) != 1 || h[0].Outcome != addons.OutcomeFailed || !strings.Contains(now.Status.Message, "because it is being terminated") {
		t.Errorf("message %q, history %+v", now.Status.Message, h)
	}
	w.finalize(o.Name)
	w.editAndAwait(o, "synced", synced)
	if diff := cmp.Diff(map[string]string{"other": "red", "shop": "red"}, w.colors(o)); diff != "" {
		t.Errorf("ConfigMaps (-want +got):\n%s", diff)
	}
}

func TestSoakAddonRecoversFromCRDDeletion(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(gadgets + configMapManifest("shop", "red") + gadget)
	w.await(o, "synced", synced)
	user := w.create(gadget)
	w.await(user, "synced", synced)
	w.awaitIdle(o) // applying a CRD triggers a second reconcile, which would recreate it
	w.deleteKind("loss.example.com")
	w.wake(user)
	now := w.await(user, "the error is reported", failing(""))
	if m := now.Status.Message; !strings.HasPrefix(m, "1 object cannot be planned: Gadget.loss.example.com "+user.Name+"/one: the cluster does not serve its kind") {
		t.Errorf("the add-on without the CRD reports %q", m)
	}
	w.editAndAwait(o, "synced", func(o *addons.Addon) bool { return synced(o) && len(o.Status.History) == 2 })
	w.editAndAwait(user, "synced", synced)
	if !w.hasGadget(o) || !w.hasGadget(user) {
		t.Error("the Gadgets were not recreated")
	}
	w.awaitIdle(o)
	w.deleteKind("loss.example.com")
	for _, each := range []*addons.Addon{user, o} {
		w.uninstall(each)
		w.awaitDeleted(each)
	}
}

func TestSoakUninstallWaitsForMissingInventoryDigest(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue"))
	stored := w.await(o, "it is Synced", synced).Status.Sets.Inventory
	w.writeStatus(o, func(s *addons.AddonStatus) { s.Sets.Inventory = "" })
	w.uninstall(o)
	w.await(o, "it reports the missing inventory", failing("restore status.sets.inventory"))
	w.writeStatus(o, func(s *addons.AddonStatus) { s.Sets.Inventory = stored })
	w.wake(o)
	w.awaitDeleted(o)
	if left := w.configMap(o, "shop"); left.Name != "" {
		t.Errorf("%v is left", left)
	}
}

// TestSoakFailedSyncIsRetriedWhenApprovedAgain also checks the status during each attempt.
func TestSoakFailedSyncIsRetriedWhenApprovedAgain(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	o := w.create(job("first", "pre-install")+configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
	w.await(o, "a plan is pending", awaitingApproval)
	want := "hook 1 of 1, pre-install Job first; then create ConfigMap " + o.Name + "/shop"
	for try := range 2 {
		_, err := request.Approve(t.Context(), w.live, o.Name, "", request.Approval{Who: "ann"})
		w.must(err)
		w.wake(o)
		st := w.await(o, "it is being synced", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSyncing }).Status
		if st.Message != want || st.NextTry != nil {
			t.Errorf("try %d: %q, next at %v; want %q", try, st.Message, st.NextTry, want)
		}
		if try == 0 {
			w.failJob(o, "first")
			w.await(o, "its hook has failed", failed)
		}
	}
	w.completeJob(o, "first")
	w.await(o, "it is synced", synced)
	if got := w.configMap(o, "shop").Data["color"]; got != "blue" {
		t.Errorf("the color after the approval is %q, want blue", got)
	}
}

func TestSoakObjectsOfDeletedAddonAreAdopted(t *testing.T) {
	t.Parallel()
	for name, uninstall := range map[string]bool{"deleted without an uninstall": false, "uninstalled while another add-on renders the object": true} {
		t.Run(name, func(t *testing.T) {
			m := newHandover(t)
			m.source.set(m.to.Name, m.edits()[m.to.Name])
			m.patch(m.to, `{"spec":{"allowAdoptChanges":true}}`)
			m.await(m.to, "it is blocked by the other add-on", blocked)
			if uninstall {
				m.patch(m.from, `{"metadata":{"annotations":{"`+addons.AnnotationUninstall+`":"true"}}}`)
			}
			m.must(m.live.Delete(t.Context(), m.from))
			m.wake(m.from)
			m.awaitTakeover()
			if live := m.configMap(m.from, "own"); (live.Name == "") != uninstall {
				t.Errorf("the unclaimed ConfigMap has name %q, want it deleted only by an uninstall", live.Name)
			}
		})
	}
}

func TestSoakStaleCacheDoesNotPruneMovedObject(t *testing.T) {
	t.Parallel()
	cache := &staleCache{}
	m := newHandover(t, func(w *addonWorld) {
		cache.Reader = w.live
		w.options.Activities.Previewer.Directory.Cache = cache
	})
	snapshot := &addons.AddonList{}
	m.must(m.live.List(t.Context(), snapshot))
	m.source.set(m.to.Name, m.edits()[m.to.Name])
	m.wake(m.to)
	m.await(m.to, "it is blocked by the other add-on", blocked)
	m.awaitIdle(m.to)
	cache.snapshot.Store(snapshot)
	m.source.set(m.from.Name, m.edits()[m.from.Name])
	m.wake(m.from)
	m.await(m.from, "it is synced without the object", func(o *addons.Addon) bool { return synced(o) && o.Status.Plan.Unchanged == 1 })
	m.checkOwner(m.from, "red")
	cache.snapshot.Store(nil)
	m.wake(m.to)
	m.awaitTakeover()
}

func TestSoakObjectWithoutNewOwnerIsPruned(t *testing.T) {
	t.Parallel()
	m := newHandover(t)
	m.source.set(m.to.Name, m.edits()[m.to.Name])
	m.wake(m.to)
	m.await(m.to, "it is blocked by the other add-on", blocked)
	m.source.set(m.to.Name, configMapManifest("other", "red"))
	m.wake(m.to)
	m.await(m.to, "it no longer renders the object", synced)
	m.source.set(m.from.Name, configMapManifest("own", "red"))
	m.wake(m.from)
	m.await(m.from, "it has pruned", func(o *addons.Addon) bool {
		return synced(o) && slices.ContainsFunc(o.Status.History, func(e addons.HistoryEntry) bool { return strings.Contains(e.Message, "prune ConfigMap") })
	})
	if live := m.configMap(m.from, "moved"); live.Name != "" {
		t.Errorf("the ConfigMap was not pruned: %+v", live)
	}
}

// TestSoakUninstallRetainsObjectMovedToAnotherAddon reconciles the new owner only after the uninstall.
func TestSoakUninstallRetainsObjectMovedToAnotherAddon(t *testing.T) {
	t.Parallel()
	m := newHandover(t)
	m.must(m.live.Patch(t.Context(), m.from, merge(uninstall)))
	m.source.push("c2", m.edits())
	m.must(m.live.Delete(t.Context(), m.from))
	m.wake(m.from)
	m.awaitDeleted(m.from)
	m.checkOwner(m.from, "red")
	m.patch(m.to, `{"spec":{"allowAdoptChanges":true}}`)
	m.awaitTakeover()
}

func TestSoakLostRenderAndPlanAreRecomputed(t *testing.T) {
	w := newAddonWorld(t)
	w.run()
	var group sync.WaitGroup
	for _, kind := range []storage.Kind{storage.KindRender, storage.KindPlan} { // a lost render or plan is recomputed, and the approval still applies
		r := racer{w, nil, w.create(configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
		group.Go(func() {
			pending := r.await(r.o, "a plan is pending", awaitingApproval)
			r.deleteSets(r.o, kind)
			r.patch(r.o, `{"spec":{"approve":"`+pending.Status.Plan.Hash+`"}}`)
			h := r.await(r.o, "it is Synced without its "+string(kind), synced).Status.History
			if len(h) != 1 || h[0].PlanHash != pending.Status.Plan.Hash || h[0].Who != "somebody" {
				t.Errorf("the history is %+v, want the plan %s", h, pending.Status.Plan.Hash)
			}
		})
	}
	o := w.create(configMapManifest("shop", "blue") + job("bye", "pre-delete"))
	group.Go(func() {
		w.await(o, "it is Synced", synced)
		w.deleteSets(o, storage.KindRender)
		w.patchAndReconcile(o, notePatch)
		w.uninstall(o)
		w.completeJob(o, "bye") // the new render has restored the hook
		w.awaitDeleted(o)
	})
	group.Wait()
}

func TestSoakSuspendedSyncResumesWhereItStopped(t *testing.T) {
	t.Parallel()
	w, created := newAddonWorld(t), &jobCounter{byNamespace: map[string]int{}}
	w.before = created.before
	w.run()
	var group sync.WaitGroup
	for how, json := range pauses {
		for event, applied := range map[string]string{"pre-install": "", "post-install": "blue"} {
			o := w.create(job("first", event) + configMapManifest("shop", "blue"))
			group.Go(func() {
				w.awaitJob(o, "first")
				w.patch(o, json[0])
				w.await(o, how+" in "+event, func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
				w.completeJob(o, "first")
				w.patchAndReconcile(o, notePatch)
				if got := w.configMap(o, "shop").Data["color"]; got != applied {
					t.Errorf("%s in %s: the object is %q, want %q", how, event, got, applied)
				}
				w.patch(o, json[1])
				after := w.await(o, "it is Synced after "+how+" in "+event, synced)

				stoppedOnce := len(after.Status.History) == 2 && after.Status.History[0].Outcome == addons.OutcomeStopped
				if got := w.configMap(o, "shop").Data["color"]; got != "blue" || created.count(o.Name) != 1 || !stoppedOnce {
					t.Errorf("%s in %s: the object is %q, %d Jobs were created, the history is %+v", how, event, got, created.count(o.Name), after.Status.History)
				}
			})
		}
	}
	group.Wait()
}

// createSuspended creates a suspended add-on with pruning enabled.
func (w *addonWorld) createSuspended(text string) *addons.Addon {
	w.t.Helper()
	return w.create(text, func(o *addons.Addon) { o.Spec.Suspend, o.Spec.Prune = true, true })
}

// resume resumes a suspended add-on. It first waits for the Suspended phase, so that exactly one reconcile
// follows.
func (w *addonWorld) resume(o *addons.Addon) {
	w.t.Helper()
	w.await(o, "it is suspended", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
	w.patch(o, `{"spec":{"suspend":false}}`)
}

// editAndAwait edits the spec, which retries a failed add-on immediately, and waits until the new generation
// satisfies ok.
func (w *addonWorld) editAndAwait(o *addons.Addon, what string, ok func(*addons.Addon) bool) *addons.Addon {
	w.t.Helper()
	w.patch(o, `{"spec":{"description":"edited to be `+what+`"}}`)
	return w.await(o, what, func(now *addons.Addon) bool { return now.Status.ObservedGeneration >= o.Generation && ok(now) })
}

// failed reports whether an attempt has failed and a retry is scheduled.
func failed(o *addons.Addon) bool {
	return o.Status.Phase == addons.PhaseError && o.Status.NextTry != nil
}

// deleteSets deletes the Secrets that store an add-on's sets of one kind, and returns them.
func (w *addonWorld) deleteSets(o *addons.Addon, kind storage.Kind) []corev1.Secret {
	w.t.Helper()
	var stored corev1.SecretList
	w.must(w.live.List(w.t.Context(), &stored, client.InNamespace(w.system),
		client.MatchingLabels{"sets.rendimiento.ai/addon": o.Name, "sets.rendimiento.ai/kind": string(kind)}))

	if len(stored.Items) == 0 {
		w.t.Errorf("%s has no %s", o.Name, kind)
	}

	for i := range stored.Items {
		w.must(w.live.Delete(w.t.Context(), &stored.Items[i]))
	}

	return stored.Items
}

// failing returns a predicate for phase Error with a message that contains text.
func failing(text string) func(*addons.Addon) bool {
	return func(o *addons.Addon) bool {
		return o.Status.Phase == addons.PhaseError && strings.Contains(o.Status.Message, text)
	}
}
