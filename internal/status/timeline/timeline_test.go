package timeline_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/status/timeline"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

type testEnv struct {
	*timeline.Recorder
	t        *testing.T
	requests int
	outage   error
}

func newTestEnv(t *testing.T) *testEnv {
	w := &testEnv{t: t}
	c := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		w.requests++
		return errors.Join(w.outage, c.List(ctx, list, opts...))
	}}).Build()
	w.Recorder = &timeline.Recorder{Store: &timeline.Store{Client: c, Namespace: "system", Name: "activity"}, Now: func() time.Time { return now }, Log: slog.Default()}
	return w
}

// page flushes the recorder and returns a one-line summary of each entry that matches query.
func (w *testEnv) page(query string) (lines []string) {
	w.t.Helper()
	flushErr := w.Flush(w.t.Context())
	stored, err := w.Store.Entries(w.t.Context())
	values, _ := url.ParseQuery(query)
	filter, filterErr := timeline.ParseFilter(values, now)
	if err := errors.Join(flushErr, err, filterErr); err != nil {
		w.t.Fatal(err)
	}
	for _, e := range filter.Page(stored).Entries {
		lines = append(lines, fmt.Sprintf("%s %s/%s by %q: %s", e.Action, e.Pool, e.Name, e.Who, e.Message))
	}
	return lines
}

func (w *testEnv) want(query string, want ...string) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.page(query)); diff != "" {
		w.t.Errorf("?%s (-want +got):\n%s", query, diff)
	}
}

func (w *testEnv) update(a *addons.Addon, change func(*addons.AddonStatus)) {
	before := a.DeepCopy()
	change(&a.Status)
	w.OnUpdate(before, a.DeepCopy())
}

func synced(age time.Duration, e addons.HistoryEntry) func(*addons.AddonStatus) {
	return func(s *addons.AddonStatus) {
		e.At, e.Outcome = metav1.NewTime(now.Add(-age)), addons.OutcomeSucceeded
		s.Sync, s.History = nil, append(s.History, e)
		s.Fit()
	}
}

func web() *addons.Addon { return &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "web"}} }

func member(name string) *crawl.Proxy {
	return &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name, Labels: map[string]string{crawl.LabelPool: "eu"}, Annotations: map[string]string{}}}
}

func TestAFirstSyncAndAnImportMakeNoRequest(t *testing.T) {
	w, a := newTestEnv(t), web()
	w.OnAdd(a, false)
	w.update(a, func(s *addons.AddonStatus) { s.Sync = &addons.SyncProgress{ID: "1"} })
	w.update(a, synced(0, addons.HistoryEntry{}))
	p := member("a")
	w.OnAdd(p, false)
	ready := p.DeepCopy()
	ready.Status.Phase = crawl.PhaseReady
	w.OnUpdate(p, ready)
	if err := w.Flush(t.Context()); err != nil || w.requests != 0 {
		t.Errorf("%d requests, error %v", w.requests, err)
	}
}

func TestSyncsOutliveTheStatus(t *testing.T) {
	w := newTestEnv(t)
	a := web()
	w.update(a, synced(30*time.Hour, addons.HistoryEntry{Author: "Ana", Message: "installed"}))

	for n := range 10 {
		w.update(a, synced(time.Duration(20-n)*time.Hour, addons.HistoryEntry{Message: fmt.Sprint(n)}))
	}

	w.want("", `sync /web by "Ana": installed`)
}

func TestSyncsAndHealsOutliveTheAddon(t *testing.T) {
	w := newTestEnv(t)
	a := web()
	w.update(a, synced(30*time.Hour, addons.HistoryEntry{Author: "Ana", Subject: "Add web", Message: "installed"}))
	for n := range 10 {
		w.update(a, synced(time.Duration(20-n)*time.Hour, addons.HistoryEntry{Purpose: addons.PurposeHeal, Message: fmt.Sprint(n)}))
	}
	w.want("") // heals displace no sync

	a.Annotations = map[string]string{request.AnnotationRemovedBy: "bo", addons.AnnotationUninstall: "true"}
	before := a.DeepCopy()
	a.DeletionTimestamp = new(metav1.NewTime(now))
	w.OnUpdate(before, a)
	w.OnAdd(a, true) // simulates a restart during the deletion
	delete(a.Annotations, addons.AnnotationUninstall)
	w.OnDelete(a)
	w.want("limit=2", `removal /web by "bo": uninstall requested`, `heal /web by "": 9`)
	w.OnDelete(a) // simulates a recreated Addon that resumed the same history
	w.want("action=Heal&since=13h&until=2026-03-01T00:00:00Z", `heal /web by "": 8`, `heal /web by "": 7`)
	w.want("offset=11", `sync /web by "Ana": installed`)
	w.want("who=ANA&q=add+WEB&since=2d&kind=addon&name=web", `sync /web by "Ana": installed`)
	w.want("who=ana&since=1d")
}

func TestTheEndOfAnUninstallNamesWhatWasRetained(t *testing.T) {
	w := newTestEnv(t)
	a := web()
	a.DeletionTimestamp = new(metav1.NewTime(now))
	a.Annotations = map[string]string{request.AnnotationRemovedBy: "bo", request.AnnotationRetainedObjects: "Namespace shop"}

	w.OnAdd(a, true) // a restart after the objects were deleted
	w.OnDelete(a)
	w.want("", `removal /web by "bo": uninstalled; retained: Namespace shop`, `removal /web by "bo": uninstall requested`)
}

func TestAnApprovalIsRecordedOnce(t *testing.T) {
	w, a := newTestEnv(t), web()
	for range 2 {
		w.update(a, func(s *addons.AddonStatus) { s.Sync = &addons.SyncProgress{Who: "ana", PlanHash: "p1"} })
	}
	w.update(a, synced(0, addons.HistoryEntry{Who: "ana", PlanHash: "p1"}))
	w.update(a, synced(0, addons.HistoryEntry{Purpose: addons.PurposeHeal}))
	w.update(a, synced(0, addons.HistoryEntry{Who: "bo", PlanHash: "p2"})) // no in-progress status is observed for this approval
	resumed := web()
	resumed.CreationTimestamp = metav1.NewTime(now)
	w.update(resumed, synced(time.Hour, addons.HistoryEntry{Who: "cy", PlanHash: "p0"}))
	w.want("", `approval /web by "bo": approved plan p2`, `approval /web by "ana": approved plan p1`)
}

func TestAReplacementNamesItsCause(t *testing.T) {
	w := newTestEnv(t)
	for _, request := range []string{"max-age/1", "bans/1", "1"} {
		p := member(request[:1])
		p.Annotations[crawl.AnnotationReplace] = request
		for _, phase := range []crawl.Phase{crawl.PhaseDraining, crawl.PhaseReplacing, crawl.PhaseReady} {
			before := p.DeepCopy()
			p.Status = crawl.ProxyStatus{Phase: phase, Conditions: []metav1.Condition{{Type: crawl.ConditionProvisioned, Message: "why"}}}
			w.OnUpdate(before, p.DeepCopy())
		}
	}
	w.want("kind=ProxyPool&name=eu", `replacement eu/1 by "Kubernetes API": why`, `replacement eu/b by "": why`, `replacement eu/m by "": why`)
}

func TestAFailureWithoutAHistoryEntryIsRecordedOnce(t *testing.T) {
	w, a := newTestEnv(t), web()
	enter := func(phase addons.Phase, message string, ended ...addons.HistoryEntry) {
		w.update(a, func(s *addons.AddonStatus) {
			s.Phase, s.Message, s.History = phase, message, append(s.History, ended...)
		})
	}
	enter(addons.PhaseError, "no such version")
	enter(addons.PhaseError, "still no such version")
	enter(addons.PhaseSyncing, "")
	enter(addons.PhaseError, "hook failed", addons.HistoryEntry{Outcome: addons.OutcomeFailed})
	enter(addons.PhaseSyncing, "")
	enter(addons.PhaseError, "hook failed again")
	enter(addons.PhaseBlocked, "owned by Helm")
	w.want("q=failed", `sync /web by "": owned by Helm`, `sync /web by "": no such version`)
}

func TestPoolChangesAreAttributedToTheirCaller(t *testing.T) {
	w := newTestEnv(t)
	p := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Name: "eu", Annotations: map[string]string{}}, Spec: crawl.ProxyPoolSpec{Replicas: new(int32(3))}}
	scale := func(size int32, who string) {
		before := p.DeepCopy()
		if who != "" {
			p.Annotations[timeline.AnnotationScaledBy] = timeline.ScaledBy(p, size, who)
		}
		p.Generation, p.Spec.Replicas = p.Generation+1, &size
		w.OnUpdate(before, p)
	}
	scale(0, "ana")
	scale(2, "")
	scale(0, "")
	p.Spec.Autoscale = &crawl.PoolAutoscale{Max: 9}
	scale(5, "")
	w.want("action=scale", `scale /eu by "Kubernetes API": scaled from 2 to 0`, `scale /eu by "Kubernetes API": scaled from 0 to 2`, `scale /eu by "ana": scaled from 3 to 0`)

	load := func(revisions ...string) {
		for _, revision := range revisions {
			before := p.DeepCopy()
			p.Status.List = &crawl.PoolListStatus{Revision: revision}
			p.Status.DesiredReplicas = map[string]int32{"1": 5, "2": 2, "3": 4, "4": 6, "5": 1}[revision]
			w.OnUpdate(before, p)
		}
	}
	p.Spec = crawl.ProxyPoolSpec{List: &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: "eu-list"}}}
	p.Annotations[pools.AnnotationImportedBy] = "1 bo"
	load("1", "1", "2", "3")
	p.Name, p.Spec.List = "downloaded", &crawl.PoolListSource{URL: "https://vendor.example"}
	load("4", "5")
	w.want("action=import", `import /downloaded by "": list shrank: from 6 to 1 entries`,
		`import /eu by "Kubernetes API": list replaced: from 2 to 4 entries`, `import /eu by "bo": list replaced: from 5 to 2 entries`)
}

func TestAMassRemovalIsOneEntryAndSurvivesAnOutage(t *testing.T) {
	w := newTestEnv(t)
	for n := range 5000 {
		p := member(fmt.Sprint(n))
		p.Annotations[crawl.AnnotationRetiredAt] = "earlier"
		w.OnDelete(p)
	}
	w.outage = errors.New("unavailable")
	if err := w.Flush(t.Context()); !errors.Is(err, w.outage) {
		t.Errorf("Flush returned %v", err)
	}
	w.outage = nil
	w.want("", `removal eu/ by "": 0, 1, 2, 3, 4 and 4995 more: drained and deleted by its pool`)
}

func TestAFullStoreOverwritesItsOldestSegment(t *testing.T) {
	w := newTestEnv(t)
	const total = 40 // each fills a segment
	for n := range total {
		if err := w.Store.Append(t.Context(), api.Activity{Time: now, Count: n, Message: strings.Repeat("a", 512<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := w.Store.Entries(t.Context())
	if err != nil || len(stored) != 32 || stored[0].Count != total-1 || stored[31].Count != total-32 {
		t.Fatalf("%d entries, error %v", len(stored), err)
	}

	var newest corev1.ConfigMap
	getErr := w.Store.Client.Get(t.Context(), client.ObjectKey{Namespace: "system", Name: "activity-7"}, &newest)
	newest.BinaryData = nil
	if err := errors.Join(getErr, w.Store.Client.Update(t.Context(), &newest), w.Store.Append(t.Context(), api.Activity{Count: total})); err != nil {
		t.Fatal(err)
	}
	if stored, err = w.Store.Entries(t.Context()); len(stored) != 31 || stored[0].Count != total || err == nil {
		t.Errorf("with a damaged segment: %d entries, error %v", len(stored), err)
	}
}

func TestInvalidFiltersAreRejected(t *testing.T) {
	for query, want := range map[string]string{
		"action=deploy": "one of sync", "kind=pod": "one of Addon", "since=yesterday": "such as 90m", "since=-1h": "such as 90m",
		"limit=0": "from 1 to 1000", "offset=-1": "from 0", "user=ana": "unknown parameter", "name=a&name=b": "2 times",
	} {
		values, _ := url.ParseQuery(query)
		if _, err := timeline.ParseFilter(values, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", query, err, want)
		}
	}
}

func TestAFreezeIsStoredAtOnceAndACooldownWithTheNextBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		go w.Run(t.Context())
		for _, step := range []struct {
			entry api.Activity
			want  int
		}{
			{api.Activity{Action: api.ActionCooldown, Kind: "Proxy", Name: "a"}, 0},
			{api.Activity{Action: api.ActionFreeze, Kind: "Cluster", Name: "add-ons"}, 2},
		} {
			w.Record(step.entry)
			synctest.Wait()
			if stored, err := w.Store.Entries(t.Context()); err != nil || len(stored) != step.want {
				t.Errorf("after a %s: %d entries stored, error %v; want %d", step.entry.Action, len(stored), err, step.want)
			}
		}
	})
}

func TestEntriesNameOnlyTheirOwnOperation(t *testing.T) {
	w := newTestEnv(t)
	p := member("a")
	p.Status = crawl.ProxyStatus{Phase: crawl.PhaseReplacing, Operation: "proxy/crawl/a/replace/2-u"}
	w.OnUpdate(member("a"), p)
	w.OnDelete(p)
	w.want("q=replace/2-u", `replacement eu/a by "": `)

	p = member("b")
	p.Status.Operation = "proxy/crawl/b/delete/3-u"
	w.OnDelete(p)
	w.want("q=delete/3-u", `removal eu/b by "Kubernetes API": deleted`)
}

func TestASegmentThatLostItsLabelIsAdopted(t *testing.T) {
	s := newTestEnv(t).Store
	segment := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "activity-0"}}
	unlabel := client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"labels":null}}`))
	entry := api.Activity{Time: now}

	if err := errors.Join(s.Append(t.Context(), entry), s.Client.Patch(t.Context(), segment, unlabel), s.Append(t.Context(), entry)); err != nil {
		t.Fatal(err)
	}

	if stored, err := s.Entries(t.Context()); err != nil || len(stored) != 2 {
		t.Errorf("%d entries, error %v; want 2", len(stored), err)
	}
}

func TestAPauseIsCreditedOnlyToItsCaller(t *testing.T) {
	w := newTestEnv(t)
	a := web()

	for i, who := range []string{"olga", "olga", "", "olga", "", ""} {
		before := a.DeepCopy()
		a.ResourceVersion = fmt.Sprint(i)
		w.Now = func() time.Time { return now.Add(time.Duration(i-10) * time.Second) }
		metav1.SetMetaDataAnnotation(&a.ObjectMeta, addons.AnnotationPaused, fmt.Sprint(i%2 == 0))

		if who != "" {
			timeline.AttributePause(a, who)
		}

		w.OnUpdate(before, a.DeepCopy())
	}

	const paused = "suspended by the annotation " + addons.AnnotationPaused
	w.want("who=olga", `suspension /web by "olga": resumed`, `suspension /web by "olga": resumed`, `suspension /web by "olga": `+paused)
}
