package console_test

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/kube"
	"example.com/fairlead/internal/console"
)

const allClear = "Nothing needs attention"

// stubbedSite returns a console that reads from cluster and calls a stub API. The stub responds to each path in
// replies with the given JSON, passes /v1/whoami to the real API, and responds to any other path with an empty
// object.
func stubbedSite(t *testing.T, cluster client.Reader, replies map[string]string) site {
	backend := newSite(t)
	h, err := console.New(console.Options{Cluster: cluster, Log: slog.New(slog.DiscardHandler), API: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch reply, ok := replies[r.URL.Path]; {
		case r.URL.Path == "/v1/whoami":
			backend.ServeHTTP(w, r)
		case ok:
			_, _ = w.Write([]byte(reply))
		default:
			_, _ = w.Write([]byte("{}"))
		}
	})})
	if err != nil {
		t.Fatal(err)
	}
	return site{h}
}

func notReadyPool(reason string) client.Object {
	return &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "eu"}, Status: crawl.ProxyPoolStatus{
		Conditions: []metav1.Condition{{Type: crawl.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}},
	}}
}

func TestOverviewShowsAlerts(t *testing.T) {
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	entry := func(outcome, receiver string) string {
		return fmt.Sprintf(`{"time": %q, "outcome": %q, "receiver": %q}`, time.Now().Format(time.RFC3339), outcome, receiver)
	}
	failed := entry(api.SyncFailed, "slack")
	down := &crawl.ProviderHealth{ObjectMeta: metav1.ObjectMeta{Name: "kvm"}, Status: crawl.ProviderHealthStatus{
		Ready: metav1.ConditionFalse, Targets: []crawl.TargetHealth{{Name: "a", Ready: true}, {Name: "b", Message: markup}},
	}}
	for name, test := range map[string]struct {
		objects       []client.Object
		entries, want string
	}{
		"provider down":    {objects: []client.Object{down}, want: `"/providers"><b>Provider kvm is not ready</b></a><p class="message">b: ` + template.HTMLEscapeString(markup)},
		"pool stalled":     {objects: []client.Object{notReadyPool("RolloutStalled")}, want: `"/pools/crawl/eu"><b>Pool crawl/eu is not ready: RolloutStalled`},
		"pool scaling":     {objects: []client.Object{notReadyPool("Scaling")}, want: allClear},
		"delivery failing": {entries: entry(api.SyncSucceeded, "json") + "," + failed, want: `"/activity?action=notification"><b>Notifications to slack are failing`},
		"delivery retried": {entries: entry(api.SyncSucceeded, "slack") + "," + failed, want: allClear},
	} {
		cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(test.objects...).Build()
		body := stubbedSite(t, cluster, map[string]string{"/v1/activity": `{"entries": [` + test.entries + `]}`}).do("read", "GET /").Body.String()
		if !strings.Contains(body, test.want) || strings.Contains(body, allClear) != (test.want == allClear) {
			t.Errorf("%s: want only %q in:\n%s", name, test.want, body)
		}
	}
}

// unavailableCluster is a client.Reader whose List always fails. It counts the calls.
type unavailableCluster struct {
	client.Reader
	lists int
}

func (c *unavailableCluster) List(context.Context, client.ObjectList, ...client.ListOption) error {
	c.lists++
	return errors.New("connection refused")
}

func TestOverviewSkipsUnavailableSourcesAndCaches(t *testing.T) {
	cluster := &unavailableCluster{}
	s := stubbedSite(t, cluster, map[string]string{"/v1/activity": "invalid"})
	for range 3 {
		if got := s.do("read", "GET /"); got.Code != http.StatusOK || !strings.Contains(got.Body.String(), allClear) {
			t.Errorf("status %d:\n%s", got.Code, got.Body)
		}
	}
	if cluster.lists != 2 {
		t.Errorf("%d lists, want one of providers and one of pools", cluster.lists)
	}
}
