package notify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/status/attention"
)

var now = time.Unix(1_800_000_000, 0).UTC()

func ago(minutes time.Duration) metav1.Time { return metav1.NewTime(now.Add(-minutes * time.Minute)) }

func notReady(reason, message string, minutes time.Duration) []metav1.Condition {
	return []metav1.Condition{{Type: "Ready", Status: "False", Reason: reason, Message: message, LastTransitionTime: ago(minutes)}}
}

func list(t *testing.T, objects ...client.Object) []api.Attention {
	t.Helper()

	return attention.List(observe(t, objects...))
}

func observe(t *testing.T, objects ...client.Object) attention.Observation {
	t.Helper()

	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build()

	seen, err := attention.Objects{Live: cluster, Addons: cluster, Proxies: cluster, GitBase: "https://github.com"}.Observe(t.Context(), now)
	if err != nil {
		t.Fatal(err)
	}

	return seen
}

func wantLines(t *testing.T, items []api.Attention, want ...string) {
	t.Helper()
	var got []string
	for _, a := range items {
		got = append(got, fmt.Sprintf("%s %s %s for %s: %s", a.Severity, a.Type, a.Subject(), now.Sub(a.Since), a.Message))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("items (-want +got):\n%s", diff)
	}
}

func TestFailuresComeFirstAndThenTheOldest(t *testing.T) {
	addon := func(name string, s addons.AddonStatus) client.Object {
		return &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: s}
	}
	wantLines(t, list(t,
		addon("fine", addons.AddonStatus{Phase: addons.PhaseSynced, Adopted: true, Health: &addons.Health{Status: addons.HealthHealthy}}),
		addon("manual", addons.AddonStatus{Phase: addons.PhaseOutOfSync, Message: "waits", Plan: &addons.Plan{Hash: "1"}, Conditions: notReady("OutOfSync", "", 60)}),
		addon("crashing", addons.AddonStatus{Phase: addons.PhaseSynced, Adopted: true, Health: &addons.Health{Status: addons.HealthDegraded}, Conditions: notReady("Degraded", "", 1)}),
		addon("starting", addons.AddonStatus{Phase: addons.PhaseSynced, Adopted: true, Health: &addons.Health{Status: addons.HealthProgressing}, Conditions: notReady("Progressing", "", 1)}),
		&addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "team"}, Status: addons.GitSyncStatus{Conditions: notReady("FetchFailed", "401", 5)}},
	),
		"Failure git-sync-failing GitSync team for 5m0s: 401",
		"Failure addon-unhealthy Addon crashing for 1m0s: Degraded",
		"Warning approval-needed Addon manual for 1h0m0s: waits",
	)
}

func TestAPoolIsExplainedByTheCurrentMessageOfItsStuckMember(t *testing.T) {
	pool := func(name, reason string) client.Object {
		return &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name}, Status: crawl.ProxyPoolStatus{
			DesiredReplicas: 5, ReadyReplicas: 2, Conditions: notReady(reason, "stale", 20),
		}}
	}
	proxy := func(name, pool string, phase crawl.Phase, reason string, minutes time.Duration) client.Object {
		return &crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: name, Labels: map[string]string{crawl.LabelPool: pool}},
			Status:     crawl.ProxyStatus{Phase: phase, Conditions: notReady(reason, "", minutes)},
		}
	}
	wantLines(t, list(t,
		pool("full", crawl.ReasonProxiesFailing), proxy("full-a", "full", crawl.PhaseWaiting, "QuotaExceeded", 3),
		pool("growing", "Progressing"), proxy("growing-a", "growing", crawl.PhaseProvisioning, "Provisioning", 1),
		pool("slow", "Progressing"), proxy("slow-a", "slow", crawl.PhaseProvisioning, "Provisioning", 16),
		proxy("single", "", crawl.PhaseUnhealthy, "Dead", 2),
	),
		"Failure pool-stalled ProxyPool crawl/full for 20m0s: 2 of 5 proxies are Ready; full-a is Waiting: QuotaExceeded",
		"Failure pool-stalled ProxyPool crawl/slow for 20m0s: 2 of 5 proxies are Ready; slow-a is Provisioning: Provisioning",
		"Warning proxy-failing Proxy crawl/single for 2m0s: Unhealthy: Dead",
	)
}

func TestARollbackNamesTheCommitThatItUndid(t *testing.T) {
	bad := strings.Repeat("b", 40)
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "web", Labels: map[string]string{addons.LabelGitSync: "main"}}, Status: addons.AddonStatus{
		Phase: addons.PhaseOutOfSync, Rollback: &addons.RollbackStatus{Revision: 1, Automatic: true, Reason: "not healthy"},
		History: []addons.HistoryEntry{
			{Outcome: addons.OutcomeSucceeded, Commit: strings.Repeat("a", 40)},
			{Outcome: addons.OutcomeFailed, PlanHash: "p", Commit: bad, Author: "Ana", Subject: "Raise the image"},
			{Outcome: addons.OutcomeSucceeded, Purpose: addons.PurposeRollback, At: ago(30)},
			{Outcome: addons.OutcomeSucceeded, Purpose: addons.PurposeHeal, At: ago(1)},
		},
	}}
	items := list(t, a, &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{Repo: "acme/infra"}})
	wantLines(t, items, "Failure rolled-back Addon web for 30m0s: rolled back to revision 1: not healthy")

	if diff := cmp.Diff(&api.CommitRef{ID: bad, Author: "Ana", Subject: "Raise the image", URL: "https://github.com/acme/infra/commit/" + bad}, items[0].Commit); diff != "" {
		t.Error(diff)
	}
}

func TestTheInstallationIsDatedFromItsFirstObservation(t *testing.T) {
	var onsets attention.Onsets

	var seen attention.Observation
	for _, at := range []time.Time{ago(3).Time, now} {
		seen = attention.NewObservation()
		seen.AddComponents([]api.Component{{Name: "temporal", State: api.ComponentDown, Message: "refused"}, {Name: "prober", State: api.ComponentNotConfigured}})
		seen.AddCertificates([]expiry.Certificate{{Name: "old", What: "it", Effect: "TLS fails", NotAfter: ago(60).Time}, {Name: "old", NotAfter: now.Add(90 * 24 * time.Hour)}, {Name: "new", NotAfter: now.Add(31 * 24 * time.Hour)}}, at)
		onsets.Date(seen, at)
	}
	delivery := func(receiver, outcome string, minutes time.Duration) *api.Activity {
		return &api.Activity{Action: api.ActionNotification, Receiver: receiver, Outcome: outcome, Time: ago(minutes).Time, Message: "410"}
	}
	seen.AddDeliveries([]*api.Activity{
		delivery("pager", api.SyncSucceeded, 1), delivery("slack", api.SyncFailed, 2), delivery("slack", api.SyncFailed, 4),
		delivery("pager", api.SyncFailed, 5), delivery("slack", api.SyncSucceeded, 6), delivery("slack", api.SyncFailed, 7),
	}, now)
	wantLines(t, attention.List(seen),
		"Failure certificate-expiring Certificate old for 1h0m0s: it expired on 2027-01-15 07:00 UTC, so TLS fails",
		"Failure component-down Component temporal for 3m0s: refused",
		"Warning notification-failing Receiver slack for 4m0s: 410",
	)
}
