//go:build verify

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/elazarl/goproxy"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

func testDeadProxiesAreWithdrawnWhileTemporalIsDown(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	ns := localtest.Namespace(t, live, "health")
	temporal, namespace := localtest.Temporal(t)
	addresses := testutil.ReserveAddresses(t, 2)
	providers := providersFile(t)
	viaRelay, api := addresses[0], addresses[1]
	link := newRelay(t, viaRelay, temporal)
	launchComponent(t, "api", config, viaRelay, namespace, "--namespace", ns, "--http-address", api, "--leases", filepath.Join(t.TempDir(), "leases.db"),
		"--tokens", testutil.TokensFile(t))
	awaitStatus(t, "http://"+api+"/readyz", http.StatusOK)
	var workers []component
	for range 2 {
		workers = append(workers, startComponent(t, "worker", config, viaRelay, namespace, "--namespace", ns, "--providers", providers, "--default-probe-url", "http://"+api+"/healthz"))
	}
	tokenFile := testutil.OperatorTokenFile(t)
	fairlead := func(args ...string) string {
		t.Helper()
		cmd := exec.Command(program, args...)
		cmd.Env = append(os.Environ(), "FAIRLEAD_API_URL=http://"+api, "FAIRLEAD_TOKEN_FILE="+tokenFile)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("fairlead %v: %v\n%s", args, err, out)
		}
		return string(out)
	}

	operator, err := apiclient.New(apiclient.Options{URL: "http://" + api, Token: testutil.OperatorToken, Patience: -1})
	if err != nil {
		t.Fatal(err)
	}
	awaitPhase := func(name string, phase crawl.Phase) {
		t.Helper()
		eventually.Sees(t, fmt.Sprint("the API shows ", name, " as ", phase), 3*time.Minute, func() (bool, string) {
			details, err := operator.ProxyDetails(t.Context(), ns, name)
			return details.Phase == string(phase), fmt.Sprint(details.Phase, err)
		})
	}
	servers := map[string]*httptest.Server{}
	intervals := map[string]time.Duration{"probed": time.Second, "reported": time.Hour, "spare": time.Second}

	for _, name := range slices.Sorted(maps.Keys(intervals)) {
		interval := intervals[name]

		servers[name] = createExternalProxy(t, live, ns, name, interval)
		awaitPhase(name, crawl.PhaseReady)
	}

	link.cut()
	servers["probed"].Close()
	servers["reported"].Close()
	var lease struct{ LeaseID string }
	if err := json.Unmarshal([]byte(fairlead("lease", "get", "--selector=name=reported", "-o", "json")), &lease); err != nil {
		t.Fatal(err)
	}
	// The API drops a probe request that it cannot write within a second.
	eventually.Until(t, "a report requests a probe", func() bool {
		fairlead("lease", "report", lease.LeaseID, "unreachable")
		var p crawl.Proxy
		err := live.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "reported"}, &p)
		return err == nil && p.Annotations[probestate.AnnotationRequested] != ""
	})
	awaitPhase("probed", crawl.PhaseUnhealthy)
	awaitPhase("reported", crawl.PhaseUnhealthy)
	if got := fairlead("lease", "get", "--count=3", "--strategy=rotate", "--schemes=http", "--target=shop.test"); strings.Count(got, "/spare") != 3 {
		t.Errorf("a dead proxy was leased:\n%s", got)
	}
	fairlead("lease", "exec", "--target=other.test", "--", "sh", "-c", `"$0" lease report "$FAIRLEAD_LEASE" banned`, program)
	for want, got := range map[string]string{
		`(?s)/probed +Unhealthy.*connection refused.*Ready: 1 of 3`:    fairlead("status"),
		`(?s)Leases: +3/10.*tester +shop.test.*other.test +banned +1 `: fairlead("status", "spare"),
	} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("the status does not match %s:\n%s", want, got)
		}
	}
	probing := 0
	for _, w := range workers {
		if _, metrics := get("http://" + w.metrics + "/metrics"); strings.Contains(metrics, "healthcheck_duration_seconds") {
			probing++
		}
	}
	if probing != 1 {
		t.Errorf("%d workers probe, want 1", probing)
	}

	newRelay(t, viaRelay, temporal)
	eventually.Sees(t, "the status catches up and the annotation is removed", 3*time.Minute, func() (bool, string) {
		var p crawl.Proxy
		err := live.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "probed"}, &p)
		return p.Status.Phase == crawl.PhaseUnhealthy && p.Annotations[probestate.AnnotationResult] == "", fmt.Sprint(err, p.Status.Phase, p.Annotations)
	})
}

func createExternalProxy(t *testing.T, live client.Client, namespace, name string, interval time.Duration) *httptest.Server {
	t.Helper()
	server := httptest.NewServer(goproxy.NewProxyHttpServer())
	t.Cleanup(server.Close)
	if err := live.Create(t.Context(), &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: crawl.ProxySpec{
			Mode: crawl.ModeExternal, Attributes: map[string]string{"name": name},
			Endpoint:    &crawl.Endpoint{Host: "127.0.0.1", Port: int32(server.Listener.Addr().(*net.TCPAddr).Port)},
			HealthCheck: &crawl.HealthCheck{Interval: &metav1.Duration{Duration: interval}},
		},
	}); err != nil {
		t.Fatal(err)
	}
	return server
}
