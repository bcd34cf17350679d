//go:build soak

package crowded_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// The versions of the chart.
const installed, upgraded = "1.0.0", "2.0.0"

// stepTimeout is how long a right state may take to come. It is shorter than the drift watcher's longest backoff.
const stepTimeout = 4 * time.Minute

func TestMain(m *testing.M) { os.Exit(localtest.Main(m)) }

// TestSoakCrowdedCluster installs, upgrades, edits by hand and rolls back add-ons beside other writers: admission webhooks,
// controllers and a LimitRange. A seed draws an add-on's writers and settings, such as manualSync. After each step, a sweep
// must cause no write and no new plan. If a controller keeps changing a rendered field, the add-on must warn instead, and
// still get every change.
//
// CROWDED_SEED is the first seed, CROWDED_RUNS the number of seeds, and CROWDED_PARALLEL (12) how many run at once.
func TestSoakCrowdedCluster(t *testing.T) {
	first := setting(t, "CROWDED_SEED", rand.IntN(1_000_000))
	count := setting(t, "CROWDED_RUNS", testutil.PickSize(20, 100))
	t.Logf("CROWDED_SEED=%d CROWDED_RUNS=%d", first, count)

	var runs errgroup.Group

	runs.SetLimit(setting(t, "CROWDED_PARALLEL", 12))
	s := startStack(t)

	for seed := first; seed < first+count; seed++ {
		runs.Go(func() error {
			r := draw(s, seed)
			t.Run(r.name, r.play)

			return nil
		})
	}

	must(t, runs.Wait())
}

// run is one add-on among its writers.
type run struct {
	*stack

	t       *testing.T
	name    string
	writers []writer
	spec    addons.AddonSpec
	// writes counts Fairlead's writes in the namespace.
	writes atomic.Int64
	// version is the one that must be live.
	version string
}

func draw(s *stack, seed int) *run {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	r := &run{stack: s, name: fmt.Sprint("seed-", seed), version: installed}

	for _, w := range []writer{stamper, mirror, injector, limitRange, aks, autoscaler} {
		if random.IntN(2) == 0 {
			r.writers = append(r.writers, w)
		}
	}

	// These are rarer, because an add-on in a conflict does not have to settle.
	for _, w := range []writer{editor, sorter} {
		if random.IntN(5) == 0 {
			r.writers = append(r.writers, w)
		}
	}

	r.spec = addons.AddonSpec{
		Namespace: r.name, Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: s.chartsURL, Chart: "app", Version: installed}},
		Values: fmt.Sprint("autoscaled: ", r.has(autoscaler)), ManualSync: random.IntN(3) == 0, Prune: random.IntN(2) == 0, RemoveKubectlFields: random.IntN(4) == 0,
	}

	return r
}

func (r *run) has(w writer) bool { return slices.Contains(r.writers, w) }

func (r *run) play(t *testing.T) {
	r.t = t
	r.runs.Store(r.name, r)
	t.Logf("writers %v, manualSync %t, prune %t, removeKubectlFields %t", r.writers, r.spec.ManualSync, r.spec.Prune, r.spec.RemoveKubectlFields)

	var controllers sync.WaitGroup

	t.Cleanup(controllers.Wait)
	controllers.Go(func() { r.runControllers(t.Context()) })

	r.install()
	r.settle("the install")

	r.version = upgraded
	r.patch(`{"spec":{"source":{"helm":{"version":%q}}}}`, upgraded)
	r.settle("the upgrade")

	r.tamper()
	r.settle("a hand edit and a deletion")

	r.version = installed
	r.patch(`{"metadata":{"annotations":{%q:"1"}}}`, addons.AnnotationRollbackTo)
	r.settle("the rollback")
	r.checkHistory()
}

func (r *run) install() {
	in := metav1.ObjectMeta{Namespace: r.name, Name: "default"}
	objects := []client.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.name, Labels: crowded}}, &corev1.ServiceAccount{ObjectMeta: in}}

	if r.has(limitRange) {
		limit := corev1.LimitRangeItem{Type: corev1.LimitTypeContainer, Default: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("64Mi")}}
		objects = append(objects, &corev1.LimitRange{ObjectMeta: in, Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{limit}}})
	}

	addon := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: r.name}, Spec: r.spec}
	for _, o := range append(objects, addon) {
		must(r.t, r.kube.Create(r.t.Context(), o))
	}

	// Later sweeps must not pay for this add-on.
	r.t.Cleanup(func() { must(r.t, r.kube.Delete(context.Background(), addon)) })
}

// tamper edits an object and then deletes it. No sweep is requested, so the drift watcher must notice both.
func (r *run) tamper() {
	settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.name, Name: "settings"}}
	restored := func(*addons.Addon) bool { return r.isLive(r.cached) && r.isLive(r.kube) }

	must(r.t, r.kube.Patch(r.t.Context(), settings, client.RawPatch(types.MergePatchType, []byte(`{"data":{"version":"edited"}}`)), client.FieldOwner("kubectl-edit")))
	r.await("a hand edit is corrected", restored)

	must(r.t, r.kube.Delete(r.t.Context(), settings))
	r.await("a deletion is corrected", restored)
}

// settle waits until r.version is live. The add-on must then warn of a conflict if it has one, and otherwise be at rest.
func (r *run) settle(step string) {
	r.await(step+" is applied", func(a *addons.Addon) bool { return r.isApplied(a) && r.isLive(r.kube) })

	if r.has(editor) || r.has(sorter) {
		r.await("the conflict is reported after "+step, r.warnsOfConflicts)

		return
	}

	// The cache may lag behind the step, and the controllers' reaction to it must not cause a write either.
	r.refresh()
	before := r.activity()
	r.reconcile(r.t.Context(), r.kube, 0)
	must(r.t, r.sweep(r.t.Context()))
	r.refresh()

	if diff := cmp.Diff(before, r.activity()); diff != "" {
		r.t.Fatalf("not at rest after %s (-before +after a sweep):\n%s", step, diff)
	}

	if a := r.read(r.kube); !r.isApplied(a) || strings.Contains(a.Status.Warning, "keeps") {
		r.t.Fatalf("after %s and a sweep: %s", step, describe(a))
	}
}

// isApplied reports whether the status shows that r.version runs, and that nothing is left to do.
func (r *run) isApplied(a *addons.Addon) bool {
	s := &a.Status
	atRest := s.Phase == addons.PhaseSynced || a.RolledBack()

	return atRest && s.Sync == nil && s.Summarize().Running == "app-"+r.version
}

// isLive reports whether a ConfigMap and the Deployment have r.version.
func (r *run) isLive(from client.Reader) bool {
	var (
		settings corev1.ConfigMap
		web      appsv1.Deployment
	)

	must(r.t, client.IgnoreNotFound(from.Get(r.t.Context(), client.ObjectKey{Namespace: r.name, Name: "settings"}, &settings)))
	must(r.t, client.IgnoreNotFound(from.Get(r.t.Context(), client.ObjectKey{Namespace: r.name, Name: "web"}, &web)))

	hasImage := slices.ContainsFunc(web.Spec.Template.Spec.Containers, func(c corev1.Container) bool { return c.Image == "example.test/web:"+r.version })

	return hasImage && settings.Data["version"] == r.version
}

func (r *run) warnsOfConflicts(a *addons.Addon) bool {
	warns := func(w writer, pointer string) bool {
		return !r.has(w) || strings.Contains(a.Status.Warning, fmt.Sprintf("%s keeps changing %s;", w, pointer))
	}

	return warns(editor, "/data/owner") && warns(sorter, "/rules")
}

// activity is what changes if Fairlead writes an object or offers a new plan.
type activity struct {
	Writes  int64
	Plan    string
	History []addons.HistoryEntry
}

func (r *run) activity() activity {
	s := r.read(r.kube).Status
	now := activity{Writes: r.writes.Load(), History: s.History}

	if s.Plan != nil {
		now.Plan = s.Plan.Hash
	}

	return now
}

// checkHistory verifies that no sync has failed, and that heals have displaced none.
func (r *run) checkHistory() {
	var applied []string

	for _, e := range r.read(r.kube).Status.History {
		if e.Outcome == addons.OutcomeFailed {
			r.t.Errorf("a sync has failed: %s", e.Message)
		}

		if e.Outcome == addons.OutcomeSucceeded && e.Purpose != addons.PurposeHeal {
			applied = append(applied, e.Revision)
		}
	}

	// An approved drift correction is a sync.
	if diff := cmp.Diff([]string{"app-" + installed, "app-" + upgraded, "app-" + installed}, applied); diff != "" && !r.spec.ManualSync {
		r.t.Errorf("syncs in the history (-want +got):\n%s", diff)
	}
}

// await plays the user, who approves each plan for r.version, until ok is true.
func (r *run) await(what string, ok func(*addons.Addon) bool) {
	r.t.Helper()

	eventually.Sees(r.t, what, stepTimeout, func() (bool, string) {
		a := r.read(r.cached)
		if ok(a) {
			return true, ""
		}

		s := &a.Status
		offered := s.Phase == addons.PhaseOutOfSync && s.Revision == "app-"+r.version && s.Plan != nil && s.Plan.Hash != ""

		if offered && s.Plan.Hash != a.Spec.Approve {
			r.patch(`{"spec":{"approve":%q}}`, s.Plan.Hash)
		}

		return false, describe(a)
	})
}

// refresh returns when a new reconcile has ended. It approves nothing.
func (r *run) refresh() {
	inputs := r.patch(`{"metadata":{"annotations":{%q:%q}}}`, addons.AnnotationRefresh, time.Now().Format(time.RFC3339Nano))

	eventually.Sees(r.t, "a reconcile", stepTimeout, func() (bool, string) {
		a := r.read(r.cached)
		seen := a.Annotations[addons.AnnotationRefresh] == inputs.Annotations[addons.AnnotationRefresh] && a.Status.ObservedInputs == a.Inputs(nil)

		return seen && a.Status.Phase != addons.PhaseSyncing, describe(a)
	})
}

func (r *run) patch(format string, args ...any) *addons.Addon {
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: r.name}}
	must(r.t, r.kube.Patch(r.t.Context(), a, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))

	return a
}

func (r *run) read(from client.Reader) *addons.Addon {
	a := &addons.Addon{}
	must(r.t, client.IgnoreNotFound(from.Get(r.t.Context(), client.ObjectKey{Name: r.name}, a)))

	return a
}

func describe(a *addons.Addon) string {
	text := fmt.Sprintf("%s: %s; warning: %s; corrections: %+v", a.Status.Phase, a.Status.Message, a.Status.Warning, a.Status.Corrections)
	for _, e := range a.Status.History {
		text += fmt.Sprintf("\n%s %s %s: %s", e.At.Format(time.TimeOnly), e.Outcome, e.Revision, e.Message)
	}

	return text
}
