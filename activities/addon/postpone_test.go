package addon_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const spareAccount = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: spare, namespace: NS}}"

func TestDoubtStopsNoSyncAndChangesNoHash(t *testing.T) {
	for _, when := range []string{"planning", "applying"} {
		t.Run(when, func(t *testing.T) {
			w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "red"), configMap("b", "red"), configMap("c", "red"), spareAccount)
			w.syncOnce()

			w.source.manifests = []string{configMap("a", "blue")}
			p := w.preview()
			w.breakNeighbour()

			doubted := w.preview()
			if doubted.PlanHash != p.PlanHash || doubted.Counts != p.Counts || doubted.Mass == "" {
				t.Errorf("plan = %+v, want the hash, counts and mass deletion of %+v", doubted, p)
			}

			if when == "planning" {
				p = doubted
			}

			w.beginSync(p)
			done := w.apply(p, wire.PartAll)

			if resumed := w.preview(); resumed.Writes != 0 || resumed.Inventory != done.Inventory {
				t.Errorf("resumed plan = %+v, want no write and the inventory of %+v", resumed, done)
			}

			w.endSync(p, done)

			if idle := w.wantPostponed("b"); !strings.Contains(idle.Warning, "b is not deleted yet") {
				t.Errorf("warning = %q, want it to name the postponed prune", idle.Warning)
			}

			w.source.broken = ""
			w.wantPruned(3)
		})
	}
}

func TestPruneAsksOnceItHasWaitedAnHour(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "red"), configMap("b", "red"))
	w.syncOnce()
	w.breakNeighbour()

	w.source.manifests = []string{configMap("a", "blue")}
	w.syncAndPublish()
	w.wantPostponed("b")

	other := &addons.Addon{}
	w.must(w.admin.Get(t.Context(), client.ObjectKey{Name: w.source.broken}, other))

	// The API server sets the times of an object, so the hour passes in what the directory reads.
	aged := interceptor.NewClient(w.admin, interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		err := c.List(ctx, list, opts...)
		all := list.(*addons.AddonList).Items

		if i := slices.IndexFunc(all, func(a addons.Addon) bool { return a.Name == other.Name }); i >= 0 {
			failed := metav1.NewTime(time.Now().Add(-2 * time.Hour))
			all[i].CreationTimestamp = failed
			all[i].ManagedFields = nil
			all[i].Status = addons.AddonStatus{
				Phase: addons.PhaseError, ObservedGeneration: other.Generation,
				Conditions: []metav1.Condition{{Type: addons.ConditionReady, Status: metav1.ConditionFalse, LastTransitionTime: failed}},
			}
		}

		return err
	}})
	w.Previewer.Directory.Live = aged
	w.Previewer.Directory.Cache = aged

	if p := w.preview(); p.Lifecycle != wire.LifecyclePrune || !p.Harmful || !strings.Contains(p.Risk, other.Name+" may take it over") {
		t.Errorf("plan = %+v, want a prune that waits for approval and names %s", p, other.Name)
	}

	w.source.broken = ""

	if p := w.preview(); p.Harmful || p.Counts.Prune != 1 {
		t.Errorf("once the other add-on renders: plan = %+v, want a prune without a question", p)
	}
}

// After a later commit, the two add-ons no longer appear to have changed together.
func TestDoubtOutlastsALaterCommit(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "red"), configMap("b", "red"))
	w.syncOnce()
	w.breakNeighbour()

	w.source.manifests = []string{configMap("a", "blue")}
	w.syncAndPublish()

	for name, commit := range map[string]string{w.source.broken: "1", w.ref.Name: "2"} {
		o := &addons.Addon{}
		w.must(w.admin.Get(t.Context(), client.ObjectKey{Name: name}, o))

		o.Labels = map[string]string{addons.LabelGitSync: "main"}
		o.Annotations = map[string]string{addons.AnnotationSource: "a.yaml@" + commit}
		o.Spec.Source.Git.Revision = strings.Repeat(commit, 40)
		w.must(w.admin.Update(t.Context(), o))
	}

	w.status(func(s *addons.AddonStatus) { s.ObservedGeneration = w.object().Generation })
	w.wantPostponed("b")
}

// Release 0.9.0 left such a prune out of the plan, so nobody has approved it.
func TestStoredPlanRetiresOnlyWhatItPruned(t *testing.T) {
	for note, want := range map[string]string{
		"the add-on web may take it over":                                    "",
		"old pods may still use it; it is pruned once the add-on is healthy": wire.LifecyclePrune,
	} {
		w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("a", "red"), configMap("b", "red"))
		w.syncOnce()

		w.source.manifests = []string{configMap("a", "blue")}
		p := w.preview()
		stored, err := w.Store.Plan(t.Context(), w.ref.Name, storage.Digest(p.Plan))
		w.must(err)

		stored.Items[1].Action = plan.Keep
		stored.Items[1].Note = note
		stored.Items[1].Undecided = want == ""
		digest, err := w.Store.PutPlan(t.Context(), w.ref.Name, stored)
		w.must(err)

		p.Plan = string(digest)
		w.beginSync(p)
		w.endSync(p, w.apply(p, wire.PartAll))

		if next := w.preview(); next.Lifecycle != want || next.Counts.Prune != 1 {
			t.Errorf("%s: next plan = %+v, want one prune with the lifecycle %q", note, next, want)
		}
	}
}

// Another kind of object may be the reason why the add-on is unhealthy.
func TestOnlyConfigWaitsForHealthAfterADoubt(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, operator, configMap("old", "red"), spareAccount)
	w.syncOnce()
	w.breakNeighbour()

	w.source.manifests = []string{operator}
	w.syncOnce()

	w.source.broken = ""
	w.wantPruned(1)
	w.wantPostponed("old")
}

func TestPostponedPruneMakesWayForItsSuccessor(t *testing.T) {
	const service = "{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: NS}, spec: {clusterIP: %q, ports: [{port: 80}]}}"

	old := fmt.Sprintf(service, "old", "")
	w := newWorld(t, addons.AddonSpec{Prune: true}, spareAccount, old)
	w.syncOnce()
	w.breakNeighbour()

	w.source.manifests = []string{spareAccount}
	w.syncOnce()

	w.source.broken = ""
	w.source.manifests = []string{spareAccount, fmt.Sprintf(service, "new", w.live(old).Object["spec"].(map[string]any)["clusterIP"])}

	if _, done := w.syncOnce(); done.Deleted != 1 || done.Written != 1 {
		t.Errorf("applied = %+v, want one Service deleted and one written", done)
	}
}

func TestTurningPruneOffStopsNoSync(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("old", "red"), cronJobWithSettings("old"), spareAccount)
	w.syncOnce()

	w.source.manifests = releaseWithSettings("new")
	p := w.preview()
	w.beginSync(p)
	w.spec(func(s *addons.AddonSpec) { s.Prune = false })
	w.endSync(p, w.apply(p, wire.PartAll))
	w.spec(func(s *addons.AddonSpec) { s.Prune = true })

	if next := w.preview(); next.Counts.Prune != 2 || next.Lifecycle != "" || next.Retired {
		t.Errorf("next plan = %+v, want two prunes that must pass the gates again", next)
	}
}

func TestPodOfAnOlderReleaseRetainsOnlyItsOwnConfig(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, releaseWithSettings("one")...)
	w.syncOnce()
	pod := w.startReport("one")

	for _, name := range []string{"two", "three"} {
		w.source.manifests = releaseWithSettings(name)
		w.syncOnce()
	}

	w.wantPruned(1)
	w.wantPostponed("one")
	w.finishPod(pod)
	w.wantPruned(1)
}

func TestRollbackRetainsTheConfigOfAnUnrecordedRelease(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, releaseWithSettings("one")...)
	first, _ := w.syncOnce()

	w.source.manifests = releaseWithSettings("two")
	failed := w.preview()
	w.beginSync(failed)
	w.apply(failed, wire.PartAll)
	w.startReport("two")
	w.status(func(s *addons.AddonStatus) {
		s.Phase = addons.PhaseSyncing
		s.Releases = []addons.ReleaseRecord{{Number: 1, Render: first.Render, Hash: first.Hash, Outcome: addons.OutcomeSucceeded}}
		s.Rollback = &addons.RollbackStatus{Revision: 1, Automatic: true, SourceHash: failed.Hash}
		s.Sync.RollbackTo = 1
	})

	if p, done := w.syncOnce(); p.Rollback.Revision != 1 || !done.Retired || w.color("two") == "" {
		t.Errorf("plan = %+v, applied = %+v, want a rollback that postpones its prune", p, done)
	}
}

func TestPostponedPruneChecksThePodsAgain(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, releaseWithSettings("one")...)
	w.syncOnce()

	w.source.manifests = releaseWithSettings("two")
	w.syncOnce()

	p := w.preview()
	w.beginSync(p)
	w.startReport("one")
	w.endSync(p, w.apply(p, wire.PartAll))
	w.wantPostponed("one")

	// Without the permission to list pods, health decides.
	config := localtest.ControlPlane(t)
	config.Impersonate.UserName = "nobody"
	w.Previewer.Cluster.Dynamic = &podClient{Interface: w.Previewer.Cluster.Dynamic, pods: dynamic.NewForConfigOrDie(config)}
	w.wantPruned(1)
}

func TestPodsOfPrunedAndForeignWorkloadsDelayNoPrune(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, releaseWithSettings("one")...)
	w.syncOnce()
	w.startReport("one")
	w.create("{apiVersion: v1, kind: Pod, metadata: {name: foreign, namespace: NS}, spec: " + podSpecWithSettings("one") + "}")

	w.source.manifests = []string{spareAccount}

	if _, done := w.syncOnce(); done.Deleted != 2 || done.Retired {
		t.Errorf("applied = %+v, want both objects deleted", done)
	}
}

func TestEndOfTheLastUserIsSignalledWhileRolledBack(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{Prune: true}, releaseWithSettings("one")...)
	w.syncOnce()
	pod := w.startReport("one")

	w.source.manifests = releaseWithSettings("two")
	w.syncAndPublish()
	w.status(func(s *addons.AddonStatus) {
		s.Phase = addons.PhaseOutOfSync
		s.Rollback = &addons.RollbackStatus{Revision: 1}
	})

	lists := &podClient{Interface: w.Previewer.Cluster.Dynamic, pods: w.Previewer.Cluster.Dynamic}
	reads := &podReads{WithWatch: w.Previewer.Cluster.Client}
	workflows := &fakeWorkflows{}
	w.Previewer.Cluster.Dynamic = lists
	w.Previewer.Cluster.Client = reads
	w.Workflows = workflows
	w.Log = localtest.Quiet()
	drift := &watch.Drift{Cache: w.admin, Live: w.admin, Previewer: w.Previewer, Log: w.Log, Signal: func(context.Context, wire.AddonDrift) error { return nil }}
	w.Drift = drift

	var running sync.WaitGroup

	t.Cleanup(running.Wait)
	running.Go(func() { watch.Waits(t.Context(), w.Activities) })
	eventually.Until(t, "the second check", func() bool { return reads.n.Load() > 0 })

	if got := workflows.drain(); slices.Contains(got, w.ref.Name) || lists.n.Load() != 1 {
		t.Errorf("signals = %v after %d lists of pods, want none after one", got, lists.n.Load())
	}

	w.finishPod(pod)
	eventually.Until(t, "a signal", func() bool { return slices.Contains(workflows.drain(), w.ref.Name) })
}

// podClient counts the requests for pods, and sends them to another client.
type podClient struct {
	dynamic.Interface
	pods dynamic.Interface
	n    atomic.Int64
}

func (c *podClient) Resource(r schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	if r.Resource != "pods" {
		return c.Interface.Resource(r)
	}

	c.n.Add(1)

	return c.pods.Resource(r)
}

// podReads counts the reads of single pods.
type podReads struct {
	client.WithWatch
	n atomic.Int64
}

func (r *podReads) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if o.GetObjectKind().GroupVersionKind().Kind == "Pod" {
		r.n.Add(1)
	}

	return r.WithWatch.Get(ctx, key, o, opts...)
}

func releaseWithSettings(name string) []string {
	return []string{configMap(name, "red"), cronJobWithSettings(name)}
}

func podSpecWithSettings(name string) string {
	return "{restartPolicy: Never, containers: [{name: main, image: none, envFrom: [{configMapRef: {name: " + name + "}}]}]}"
}

// startReport creates a Job of the CronJob and its pod, as their controllers would. It returns the pod's manifest.
func (w *world) startReport(settings string) string {
	w.t.Helper()
	w.createDefaultAccount()

	ownedBy := func(text string) string {
		o := w.live(text)

		return fmt.Sprintf("{name: run, namespace: NS, ownerReferences: [{apiVersion: batch/v1, kind: %s, name: %s, uid: %s, controller: true}]}", o.GetKind(), o.GetName(), o.GetUID())
	}

	run := "{apiVersion: batch/v1, kind: Job, metadata: " + ownedBy(cronJobWithSettings(settings)) + ", spec: {template: {spec: " + podSpecWithSettings(settings) + "}}}"
	w.create(run)

	pod := "{apiVersion: v1, kind: Pod, metadata: " + ownedBy(run) + ", spec: " + podSpecWithSettings(settings) + "}"
	w.create(pod)

	return pod
}

func (w *world) finishPod(pod string) {
	w.t.Helper()
	w.must(w.admin.Status().Patch(w.t.Context(), w.live(pod), client.RawPatch(types.MergePatchType, []byte(`{"status":{"phase":"Succeeded"}}`))))
}

// breakNeighbour creates another add-on, which cannot be rendered until w.source.broken is cleared.
func (w *world) breakNeighbour() {
	w.t.Helper()

	other := &addons.Addon{Spec: w.object().Spec}
	other.Name = w.ns + "-other"
	w.source.broken = other.Name
	w.must(w.admin.Create(w.t.Context(), other))
	w.t.Cleanup(func() { w.must(w.admin.Delete(context.WithoutCancel(w.t.Context()), other)) })
}

// wantPostponed checks that the add-on is idle, and retains a ConfigMap.
func (w *world) wantPostponed(name string) wire.AddonPreview {
	w.t.Helper()

	p := w.preview()
	if p.Writes != 0 || !p.Retired || p.Lifecycle != "" || w.color(name) == "" {
		w.t.Fatalf("plan = %+v, want no write, and the prune of %s postponed", p, name)
	}

	return p
}

// wantPruned runs a sync, which must perform n postponed prunes.
func (w *world) wantPruned(n int) {
	w.t.Helper()

	if p, done := w.syncOnce(); p.Lifecycle != wire.LifecyclePrune || done.Deleted != n {
		w.t.Fatalf("lifecycle = %q, deleted = %d, want prune and %d", p.Lifecycle, done.Deleted, n)
	}
}
