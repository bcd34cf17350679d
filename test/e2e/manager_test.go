//go:build verify

package e2e

import (
	"net/http"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/ref"
	"example.com/fairlead/temporal/wire"
)

func testStarterServesHealthAndMetrics(t *testing.T) {
	config := localtest.ControlPlane(t)
	address, namespace := localtest.Temporal(t)
	p := startComponent(t, "starter", config, address, namespace, "--leader-elect", "--providers", providersFile(t))
	p.awaitHealth(t, "/readyz", http.StatusOK)
	p.awaitHealth(t, "/healthz", http.StatusOK)
	p.awaitMetrics(t, "go_goroutines", `leader_election_master_status{name="fairlead-starter"} 1`, "controller_runtime_max_concurrent_reconciles")
	lease := types.NamespacedName{Namespace: "default", Name: "fairlead-starter"}
	if err := localtest.Client(t, config).Get(t.Context(), lease, &coordinationv1.Lease{}); err != nil {
		t.Errorf("get the leader election Lease: %v", err)
	}
}

func testStarterWatchesOnlyTheGivenNamespaces(t *testing.T) {
	config := localtest.ControlPlane(t)
	address, namespace := localtest.Temporal(t)
	temporal := localtest.DialTemporal(t, address, namespace)
	live := localtest.Client(t, config)
	started := map[string]func() bool{}
	var names []string
	for _, which := range []string{"theirs", "ours"} { // "theirs" is created first, so its workflow would be the first to start
		ns := localtest.Namespace(t, live, which)
		p := &crawl.Proxy{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "p"}, Spec: crawl.ProxySpec{Provider: "local"}}
		if err := live.Create(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		names = append(names, ns)
		id := wire.ProxyID(ref.Of(p))
		started[which] = func() bool {
			_, err := temporal.DescribeWorkflow(t.Context(), id, "")
			return err == nil
		}
	}
	launchComponent(t, "starter", config, address, namespace, "--namespace", names[1], "--providers", providersFile(t))
	eventually.Until(t, "the workflow of our Proxy is started", started["ours"])
	if started["theirs"]() {
		t.Error("the workflow of a Proxy of another namespace was started")
	}
}

func testWorkerIsReadyWhileTemporalAnswers(t *testing.T) {
	config := localtest.ControlPlane(t)
	address, namespace := localtest.Temporal(t)
	link := newRelay(t, "127.0.0.1:0", address)
	p := startComponent(t, "worker", config, link.Addr().String(), namespace, "--providers", providersFile(t), "--only", "proxies")
	p.awaitHealth(t, "/readyz", http.StatusOK)
	p.awaitMetrics(t, "rest_client_requests_total", "go_goroutines")
	link.cut()
	p.awaitHealth(t, "/readyz", http.StatusInternalServerError)
	p.awaitHealth(t, "/healthz", http.StatusOK)
}
