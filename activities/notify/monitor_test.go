package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/wire"
)

// world is the test fixture: a Monitor on a fake cluster. Like Temporal, its Start function ignores a delivery
// whose ID it has already seen.
type world struct {
	t                          *testing.T
	monitor                    *Monitor
	cluster                    client.Client
	now                        time.Time
	started                    map[string]bool
	sent                       []wire.Delivery
	listErr, saveErr, startErr error
}

func newWorld(t *testing.T, o client.Object) *world {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, now: time.Unix(1_800_000_000, 0), started: map[string]bool{}, cluster: fake.NewClientBuilder().WithScheme(scheme).WithObjects(o).Build()}
	w.restart()
	return w
}

func (w *world) restart() {
	live := interceptor.NewClient(w.cluster.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			return errors.Join(w.listErr, c.List(ctx, list, opts...))
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			if w.saveErr != nil {
				return w.saveErr
			}
			return c.Update(ctx, o, opts...)
		},
	})
	w.monitor = &Monitor{
		Objects: attention.Objects{Live: live, Addons: live, Proxies: live}, State: client.ObjectKey{Namespace: "system", Name: "alerts"},
		Receivers: []string{"ops"}, ConsoleURL: "https://console/", Now: func() time.Time { return w.now },
		Start: func(_ context.Context, d wire.Delivery) error {
			if w.startErr == nil && !w.started[d.Notification.ID] {
				w.started[d.Notification.ID], w.sent = true, append(w.sent, d)
			}
			return w.startErr
		},
	}
}

// wantNotifications updates o in the cluster unless it is nil, runs two checks, and compares the new
// notifications with want.
func (w *world) wantNotifications(o client.Object, want ...string) {
	w.t.Helper()
	if o != nil {
		if err := w.cluster.Update(w.t.Context(), o); err != nil {
			w.t.Fatal(err)
		}
	}
	before := len(w.sent)
	for range 2 {
		if err := w.monitor.Check(w.t.Context()); err != nil && errors.Join(w.listErr, w.saveErr, w.startErr) == nil {
			w.t.Fatal(err)
		}
	}
	var got []string
	for _, d := range w.sent[before:] {
		got = append(got, fmt.Sprint(title(d.Notification), " ", d.Notification.URL))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("notifications (-want +got):\n%s", diff)
	}
}

var named = metav1.ObjectMeta{Name: "web"}

func TestAnAddonNotifiesOncePerStateChange(t *testing.T) {
	a := &addons.Addon{ObjectMeta: named}
	w := newWorld(t, a)
	const page = " https://console/addons/web"
	plan := func(hash string) *addons.Plan { return &addons.Plan{Hash: hash} }
	for _, step := range []struct {
		status addons.AddonStatus
		want   []string
	}{
		{addons.AddonStatus{Phase: addons.PhaseSynced}, nil},
		{addons.AddonStatus{Phase: addons.PhaseOutOfSync, Plan: plan("1")}, []string{"Approval needed" + page + "#changes"}},
		{addons.AddonStatus{Phase: addons.PhaseOutOfSync, Plan: plan("2")}, []string{"Approval needed" + page + "#changes"}},
		{addons.AddonStatus{Phase: addons.PhaseError, Message: "one"}, []string{"Sync failed" + page}},
		{addons.AddonStatus{Phase: addons.PhaseSyncing}, nil},
		{addons.AddonStatus{Phase: addons.PhaseError, Message: "two"}, nil},
		{addons.AddonStatus{Phase: addons.PhaseSynced}, []string{"Sync recovered" + page, "Approval no longer needed" + page}},
		{addons.AddonStatus{Phase: addons.PhaseOutOfSync, Plan: plan("3"), Rollback: &addons.RollbackStatus{Revision: 1}}, []string{"Rolled back" + page}},
		{addons.AddonStatus{Phase: addons.PhaseSynced}, []string{"Synced again after a rollback" + page}},
		{addons.AddonStatus{Phase: addons.PhaseError}, []string{"Sync failed" + page}},
	} {
		a.Status = step.status
		w.wantNotifications(a, step.want...)
		w.restart()
		w.wantNotifications(nil)
	}
	if err := w.cluster.Delete(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	w.listErr = errors.New("unavailable")
	w.wantNotifications(nil)
	w.listErr = nil
	w.wantNotifications(nil, "Sync recovered"+page)
	if got := w.sent[len(w.sent)-1].Notification.Message; got != "the Addon was deleted" {
		t.Errorf("the recovery's message is %q", got)
	}
	if last := w.sent[len(w.sent)-2:]; last[1].After != last[0].Notification.ID {
		t.Errorf("the recovery does not wait for the failure: %+v", last)
	}
}

func TestOutagesNeitherLoseNorRepeatANotification(t *testing.T) {
	h := &crawl.ProviderHealth{ObjectMeta: named, Status: crawl.ProviderHealthStatus{Ready: metav1.ConditionFalse}}
	w := newWorld(t, h)
	w.startErr = errors.New("Temporal is unavailable")
	w.wantNotifications(nil)
	w.startErr, w.saveErr = nil, errors.New("etcd is unavailable")
	w.wantNotifications(nil, "Provider down https://console/providers")
	w.saveErr = nil
	w.restart()
	w.wantNotifications(nil)
	h.Status.Ready = metav1.ConditionTrue
	w.wantNotifications(h, "Provider recovered https://console/providers")
}

func ready(status metav1.ConditionStatus, reason string) []metav1.Condition {
	return []metav1.Condition{{Type: "Ready", Status: status, Reason: reason}}
}

func TestAPoolMayReplaceAMemberBeforeItCountsAsStalled(t *testing.T) {
	p := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "eu"}}
	w := newWorld(t, p)
	p.Status = crawl.ProxyPoolStatus{ReadyReplicas: 2, Conditions: ready(metav1.ConditionFalse, crawl.ReasonProxiesFailing)}
	w.wantNotifications(p)
	w.now = w.now.Add(2 * time.Minute)
	w.wantNotifications(nil, "Pool stalled https://console/pools/crawl/eu")
	p.Status.Conditions = ready(metav1.ConditionFalse, "Progressing")
	w.wantNotifications(p)
	p.Status.Conditions = ready(metav1.ConditionTrue, "Ready")
	w.wantNotifications(p, "Pool recovered https://console/pools/crawl/eu")
	p.Status.Conditions = ready(metav1.ConditionFalse, "RolloutStalled")
	w.wantNotifications(p, "Pool stalled https://console/pools/crawl/eu")
}

func TestAGitSyncNotifiesOfFailuresAndMassRemovals(t *testing.T) {
	g := &addons.GitSync{ObjectMeta: named, Status: addons.GitSyncStatus{Conditions: ready(metav1.ConditionFalse, "FetchFailed")}}
	w := newWorld(t, g)
	w.wantNotifications(nil, "Git sync failing https://console/git")
	g.Status = addons.GitSyncStatus{Conditions: ready(metav1.ConditionFalse, "RemovalNeedsApproval"), PendingRemoval: &addons.PendingRemoval{Hash: "1"}}
	w.wantNotifications(g, "Git sync recovered https://console/git", "Approval needed https://console/git")
}

func TestAListPoolThatStaysReadyNotifiesOfFailingMembers(t *testing.T) {
	p := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "eu"}}
	w := newWorld(t, p)
	const stalled = "Pool stalled https://console/pools/crawl/eu"
	for _, step := range []struct {
		ready int32
		want  []string
	}{{100, nil}, {99, []string{stalled}}, {90, nil}, {40, []string{stalled}}} {
		p.Status = crawl.ProxyPoolStatus{DesiredReplicas: 100, ReadyReplicas: step.ready, Conditions: ready(metav1.ConditionTrue, "Ready")}
		w.wantNotifications(p)
		w.now = w.now.Add(2 * time.Minute)
		w.wantNotifications(nil, step.want...)
	}
	p.Status.ReadyReplicas = 100
	w.wantNotifications(p, "Pool recovered https://console/pools/crawl/eu")
}

// The delays are those of docs/operations/notifications.md.
func TestAHoldNotifiesWhenItIsOverdue(t *testing.T) {
	for name, test := range map[string]struct {
		freeze       bool
		until, after time.Duration
	}{
		"no end in sight": {after: 70 * time.Minute},
		"expected end":    {until: 8 * time.Hour, after: 8*time.Hour + 70*time.Minute},
		"freeze":          {freeze: true, after: 24*time.Hour + 10*time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			a := &addons.Addon{ObjectMeta: named}
			w := newWorld(t, a)
			start := w.now
			a.Status = addons.AddonStatus{Phase: addons.PhaseOutOfSync, Hold: &addons.Hold{Since: &metav1.Time{Time: start}}}
			if test.freeze {
				a.Status.Hold.Reason = addons.HoldFreeze
			}
			if test.until > 0 {
				a.Status.Hold.Until = &metav1.Time{Time: start.Add(test.until)}
			}
			w.wantNotifications(a)
			for _, early := range []time.Duration{11 * time.Minute, 10*time.Minute - time.Second, 0} {
				w.now = start.Add(test.after - early)
				w.wantNotifications(nil)
			}
			w.now = w.now.Add(time.Second)
			w.wantNotifications(nil, "Change waiting unexpectedly long https://console/addons/web")
			a.Status.Hold = nil
			w.wantNotifications(a, "Change no longer overdue https://console/addons/web")
		})
	}
}

func TestAnOutageBeforeARollbackNotifiesOnce(t *testing.T) {
	const page = " https://console/addons/web"

	a := &addons.Addon{ObjectMeta: named}
	w := newWorld(t, a)
	failing := &addons.Health{Status: addons.HealthDegraded, Pods: addons.PodsFailing}
	upgrade := func(remaining time.Duration, want ...string) {
		a.Status = addons.AddonStatus{
			Phase: addons.PhaseSyncing, Adopted: true, Health: failing, Sync: &addons.SyncProgress{HealthyBy: &metav1.Time{Time: w.now.Add(remaining)}},
			Conditions: []metav1.Condition{{Type: addons.ConditionUnhealthy, LastTransitionTime: metav1.NewTime(w.now)}},
		}
		w.wantNotifications(a)
		w.now = w.now.Add(20 * time.Second)
		w.wantNotifications(nil, want...)
	}

	upgrade(30 * time.Second) // the rollback is about to notify
	w.restart()
	upgrade(5*time.Minute, "Add-on unhealthy"+page)

	a.Status.Phase = addons.PhaseOutOfSync
	a.Status.Sync = nil
	a.Status.Rollback = &addons.RollbackStatus{Revision: 1}
	a.Status.Health = &addons.Health{Status: addons.HealthProgressing}
	w.wantNotifications(a, "Rolled back"+page)

	a.Status.Health = &addons.Health{Status: addons.HealthHealthy}
	w.wantNotifications(a, "Add-on no longer unhealthy"+page)
}

func TestADamagedRecordIsRebuiltWithNewIDs(t *testing.T) {
	const alert = "Sync failed https://console/addons/web"

	w := newWorld(t, &addons.Addon{ObjectMeta: named, Status: addons.AddonStatus{Phase: addons.PhaseError}})
	w.wantNotifications(nil, alert)

	for _, content := range []string{`{"sequence":3,"ale`, `{"sequence":1,"alerts":7}`, "null", ""} {
		record := w.monitor.stored.DeepCopy()
		record.Data[stateKey] = content

		w.restart()
		w.monitor.Log = slog.New(slog.DiscardHandler)
		w.wantNotifications(record, alert)
		w.restart()
		w.wantNotifications(nil)
	}
}
