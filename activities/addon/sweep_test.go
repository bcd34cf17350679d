package addon_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/addon"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/wire"
)

// fakeWorkflows implements addon.Workflows, and records which add-ons were signalled.
type fakeWorkflows struct {
	mu      sync.Mutex
	woken   []string
	moved   []string
	running map[string]bool // AddonRunning's answers, by add-on name
	listed  map[string]bool // ListAddonsRunning's result, by workflow ID
	fail    error
}

func (w *fakeWorkflows) AddonMoved(_ context.Context, ref wire.AddonRef) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.moved = append(w.moved, ref.Name)
	return nil
}

func (w *fakeWorkflows) AddonChanged(_ context.Context, ref wire.AddonRef) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fail == nil {
		w.woken = append(w.woken, ref.Name)
	}
	return w.fail
}

func (w *fakeWorkflows) AddonRunning(_ context.Context, ref wire.AddonRef) (bool, error) {
	return w.running[ref.Name], nil
}

func (w *fakeWorkflows) ListAddonsRunning(context.Context) (map[string]bool, error) {
	return w.listed, nil
}

// drain returns the names of the add-ons that were passed to AddonChanged since the last call.
func (w *fakeWorkflows) drain() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	woken := w.woken
	w.woken = nil
	slices.Sort(woken)
	return woken
}

// fakePreviewer returns the result or error that is configured for an add-on's name, or else observed(). It
// records the names in checked.
type fakePreviewer struct {
	mu      sync.Mutex
	checked []string
	fail    map[string]error
	results map[string]*preview.Preview
}

func (l *fakePreviewer) Preview(_ context.Context, a *addons.Addon) (*preview.Preview, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checked = append(l.checked, a.Name)
	if other, ok := l.results[a.Name]; ok {
		return other, nil
	}
	return observed(), l.fail[a.Name]
}

// observed returns the Preview of an add-on with nothing to do.
func observed(change ...func(*preview.Preview)) *preview.Preview {
	l := &preview.Preview{
		Render: storage.Render{Revision: "web-1.0.0", Version: "1.0.0", Digest: "sha256:1", Content: "c1"},
		Plan:   &plan.Plan{Hash: "h1"},
		Health: addons.Health{Status: addons.HealthHealthy, Message: "all are"},
	}
	for _, c := range change {
		c(l)
	}
	return l
}

// syncedAddon returns an add-on whose status matches observed().
func syncedAddon(name string, change ...func(*addons.Addon)) *addons.Addon {
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), Finalizers: []string{addons.Finalizer}},
		Status: addons.AddonStatus{
			Phase: addons.PhaseSynced, Revision: "web-1.0.0", Resolved: &addons.Resolved{Version: "1.0.0", Digest: "sha256:1"},
			Plan: &addons.Plan{Unchanged: 3}, AppliedHash: "c1",
			Health: &addons.Health{Status: addons.HealthHealthy, Message: "other words"},
		},
	}
	for _, c := range change {
		c(a)
	}
	return a
}

func inPhase(p addons.Phase) func(*addons.Addon) {
	return func(a *addons.Addon) { a.Status.Phase = p }
}

// retryScheduled puts an add-on into Error with a scheduled retry.
func retryScheduled(a *addons.Addon) {
	a.Status.Phase, a.Status.NextTry = addons.PhaseError, &metav1.Time{Time: metav1.Now().Add(time.Minute)}
}

// midSync gives an add-on an unfinished sync.
func midSync(a *addons.Addon) { a.Status.Sync = &addons.SyncProgress{ID: "s", Hash: "c1"} }

// sweepOf returns a Sweep over objects. Their workflows are listed as running, except those named in idle.
func sweepOf(t *testing.T, l addon.Previewer, objects []*addons.Addon, idle ...string) (*addon.Sweep, *fakeWorkflows) {
	t.Helper()
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	w := &fakeWorkflows{listed: map[string]bool{}}
	cluster := fake.NewClientBuilder().WithScheme(scheme)
	for _, a := range objects {
		cluster.WithObjects(a)
		if !slices.Contains(idle, a.Name) {
			w.listed[wire.AddonID(wire.AddonRef{Name: a.Name, UID: string(a.UID)})] = true
		}
	}
	keepKey := func(context.Context) error { return nil }

	return &addon.Sweep{Client: cluster.Build(), Previewer: l, Workflows: w, EnsureKey: keepKey, Parallel: 8, Log: localtest.Quiet()}, w
}

func run(t *testing.T, s *addon.Sweep) wire.AddonSweepResult {
	t.Helper()
	r, err := s.SweepAddons(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSweepChecksOnlySweepableAddons(t *testing.T) {
	deleted := func(a *addons.Addon) { a.DeletionTimestamp = &metav1.Time{Time: metav1.Now().Time} }
	l := &fakePreviewer{}
	s, w := sweepOf(t, l, []*addons.Addon{
		syncedAddon("synced"), syncedAddon("out-of-sync", inPhase(addons.PhaseOutOfSync)), syncedAddon("blocked", inPhase(addons.PhaseBlocked)),
		syncedAddon("syncing", inPhase(addons.PhaseSyncing)), syncedAddon("uninstalling", inPhase(addons.PhaseUninstalling), deleted),
		syncedAddon("error", retryScheduled, midSync), syncedAddon("pending", inPhase(addons.PhasePending)), syncedAddon("new", inPhase("")),
		syncedAddon("deleted", deleted),
		syncedAddon("suspended", func(a *addons.Addon) { a.Spec.Suspend = true }),
		syncedAddon("paused", func(a *addons.Addon) { a.Annotations = map[string]string{addons.AnnotationPaused: "true"} }),
		syncedAddon("idle"), syncedAddon("just-begun", inPhase("")), syncedAddon("just-parked"),
		syncedAddon("released", deleted, func(a *addons.Addon) { a.Finalizers = []string{"example.com/hold"} }),
	}, "idle", "just-begun", "just-parked", "released")
	w.running = map[string]bool{"just-begun": true, "just-parked": true}
	got := run(t, s)
	if diff := cmp.Diff(wire.AddonSweepResult{Addons: 15, Started: 1, Woken: 1}, got); diff != "" {
		t.Errorf("the result (-want +got):\n%s", diff)
	}
	slices.Sort(l.checked)
	if diff := cmp.Diff([]string{"blocked", "error", "just-parked", "out-of-sync", "synced"}, l.checked); diff != "" {
		t.Errorf("checked (-want +got):\n%s", diff)
	}
	// The add-on named "blocked" is signalled because it is no longer blocked.
	if diff := cmp.Diff([]string{"blocked", "idle"}, w.drain()); diff != "" {
		t.Errorf("woken (-want +got):\n%s", diff)
	}
}

func TestSweepSignalsAddonsWhoseStatusIsOutdated(t *testing.T) {
	toDo := func(l *preview.Preview) { l.Writes = 1 }
	blocked := func(l *preview.Preview) { l.Blocked = "it is Helm's" }
	warned := func(l *preview.Preview) { l.Warning = "ConfigMap a is not deleted yet" }
	warns := func(a *addons.Addon) { a.Status.Warning = " ConfigMap a is not deleted yet" }
	planned := func(a *addons.Addon) { a.Status.Phase, a.Status.Plan.Hash = addons.PhaseOutOfSync, "h1" }
	for name, test := range map[string]struct {
		status   func(*addons.Addon)
		observed *preview.Preview
		woken    bool
	}{
		"nothing moved":                        {observed: observed()},
		"a warning appeared":                   {observed: observed(warned), woken: true},
		"the warning persists":                 {status: warns, observed: observed(warned)},
		"the warning was resolved":             {status: warns, observed: observed(), woken: true},
		"only the health message changed":      {observed: observed(func(l *preview.Preview) { l.Health.Message = "as ever" })},
		"there is something to do":             {observed: observed(toDo), woken: true},
		"the pending plan is unchanged":        {status: planned, observed: observed(toDo)},
		"the pending plan changed":             {status: planned, observed: observed(toDo, func(l *preview.Preview) { l.Plan.Hash = "h2" }), woken: true},
		"the pending plan is no longer needed": {status: planned, observed: observed(), woken: true},
		"the source has another revision":      {observed: observed(func(l *preview.Preview) { l.Render.Revision = "web-1.0.1" }), woken: true},
		"a version has another archive":        {observed: observed(func(l *preview.Preview) { l.Render.Digest = "sha256:2" }), woken: true},
		"other content needs no write":         {observed: observed(func(l *preview.Preview) { l.Render.Content = "c2" }), woken: true},
		"other content waits with its plan":    {status: planned, observed: observed(toDo, func(l *preview.Preview) { l.Render.Content = "c2" })},
		"health moved":                         {observed: observed(func(l *preview.Preview) { l.Health.Status = addons.HealthDegraded }), woken: true},
		"an object has another owner now":      {status: planned, observed: observed(toDo, blocked), woken: true},
		"it is still blocked":                  {status: func(a *addons.Addon) { planned(a); inPhase(addons.PhaseBlocked)(a) }, observed: observed(toDo, blocked)},
		"it still waits for its adoption": {
			status:   func(a *addons.Addon) { planned(a); inPhase(addons.PhaseBlocked)(a) },
			observed: observed(toDo, func(l *preview.Preview) { l.Adopts = "it changes one" }),
		},
		"nothing blocks it any more": {status: func(a *addons.Addon) { planned(a); inPhase(addons.PhaseBlocked)(a) }, observed: observed(toDo), woken: true},
		"a revision longer than a status holds": {
			status: func(a *addons.Addon) {
				a.Status.Revision = strings.Repeat("r", 1000)
				a.Status.Fit()
			},
			observed: observed(func(l *preview.Preview) { l.Render.Revision = strings.Repeat("r", 1000) }),
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := syncedAddon("web")
			if test.status != nil {
				test.status(a)
			}
			s, w := sweepOf(t, &fakePreviewer{results: map[string]*preview.Preview{"web": test.observed}}, []*addons.Addon{a})
			got := run(t, s)
			if woken := len(w.drain()) == 1; woken != test.woken || got.Woken == 1 != test.woken {
				t.Errorf("woken: %v, result %+v, want woken: %v", woken, got, test.woken)
			}
		})
	}
}

func TestFailedCheckSignalsTheAddonAndSweepContinues(t *testing.T) {
	l := &fakePreviewer{
		fail:    map[string]error{"a": errors.New("its repository is https://user:secret@charts.example.com"), "b": errors.New("no")},
		results: map[string]*preview.Preview{"d": observed(func(l *preview.Preview) { l.Writes = 1 })},
	}
	s, w := sweepOf(t, l, []*addons.Addon{syncedAddon("a"), syncedAddon("b"), syncedAddon("c"), syncedAddon("d")})
	s.Parallel = 1
	got := run(t, s)
	if diff := cmp.Diff([]string{"a", "b", "d"}, w.drain()); diff != "" {
		t.Errorf("woken (-want +got):\n%s", diff)
	}
	want := wire.AddonSweepResult{Addons: 4, Woken: 3, Problem: "2 errors; first: check add-on a: its repository is https://***@charts.example.com"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the result (-want +got):\n%s", diff)
	}
}

func TestSweepSignalsAddonsInADependencyCycle(t *testing.T) {
	inCycle := inPhase(addons.PhaseError) // no retry is scheduled
	l := &fakePreviewer{fail: map[string]error{"d": errors.New("no")}}
	s, w := sweepOf(t, l, []*addons.Addon{syncedAddon("a", retryScheduled, midSync), syncedAddon("b", inCycle, midSync), syncedAddon("c"), syncedAddon("d", inCycle)})
	got := run(t, s)
	if diff := cmp.Diff([]string{"b", "d"}, w.drain()); diff != "" || got.Problem != "" {
		t.Errorf("problem %q, woken (-want +got):\n%s", got.Problem, diff)
	}
}

func TestSweepRetriesFailedAddonsThatMayRecover(t *testing.T) {
	l := &fakePreviewer{
		fail: map[string]error{"unseen": errors.New("the chart has no version 9"), "begun-unseen": errors.New("file x, line 3")},
		results: map[string]*preview.Preview{
			"committed": observed(func(l *preview.Preview) { l.Render.Content = "c2" }),
			"reworded":  observed(func(l *preview.Preview) { l.Render.Revision, l.Render.Digest = "web-1.0.1", "sha256:2" }),
			"half-done": observed(func(l *preview.Preview) { l.Writes = 2 }),
		},
	}
	s, w := sweepOf(t, l, []*addons.Addon{
		syncedAddon("seen-again", retryScheduled), syncedAddon("unseen", retryScheduled), syncedAddon("begun-unseen", retryScheduled, midSync),
		syncedAddon("committed", retryScheduled, midSync), syncedAddon("reworded", retryScheduled, midSync), syncedAddon("half-done", retryScheduled, midSync),
	})
	got := run(t, s)
	slices.Sort(w.moved)
	if diff := cmp.Diff([]string{"committed", "seen-again"}, w.moved); diff != "" {
		t.Errorf("tried again (-want +got):\n%s", diff)
	}
	// The other add-ons report their errors in their own statuses.
	if diff := cmp.Diff(wire.AddonSweepResult{Addons: 6, Woken: 2}, got); diff != "" || len(w.drain()) > 0 {
		t.Errorf("woken %v, the result (-want +got):\n%s", w.woken, diff)
	}
}

func TestSweepReportsKeepKeyError(t *testing.T) {
	s, _ := sweepOf(t, &fakePreviewer{}, []*addons.Addon{syncedAddon("a")})

	s.EnsureKey = func(context.Context) error { return errors.New("it has another key") }
	if diff := cmp.Diff(wire.AddonSweepResult{Addons: 1, Problem: "it has another key"}, run(t, s)); diff != "" {
		t.Errorf("the result (-want +got):\n%s", diff)
	}
}

func TestCancelledSweepSendsNoSignal(t *testing.T) {
	s, w := sweepOf(t, &fakePreviewer{fail: map[string]error{"a": context.Canceled}}, []*addons.Addon{syncedAddon("a")})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s.Client = uncancellableReader{s.Client}
	if _, err := s.SweepAddons(ctx); !errors.Is(err, context.Canceled) || len(w.drain()) > 0 {
		t.Errorf("it ended with %v", err)
	}
}

// uncancellableReader ignores cancellation, like a cache.
type uncancellableReader struct{ client.Reader }

func (i uncancellableReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return i.Reader.List(context.WithoutCancel(ctx), list, options...)
}

func TestSweepReportsAFailedSignal(t *testing.T) {
	s, w := sweepOf(t, &fakePreviewer{}, []*addons.Addon{syncedAddon("a")}, "a")
	w.fail = errors.New("not now")
	if got := run(t, s); got.Started != 0 || !strings.Contains(got.Problem, "not now") {
		t.Errorf("the result is %+v", got)
	}
}
