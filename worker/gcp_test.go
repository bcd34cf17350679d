package worker_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	corev1 "k8s.io/api/core/v1"

	"example.com/fairlead/activities/provider/gcp"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/temporal/wire"
)

func TestComputeEngineLifecycle(t *testing.T) {
	t.Parallel()
	cloud, err := gce.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cloud.Close)
	w := newWorld(t)
	f := newFleet(w, gcp.Builder(w.cluster), cloud.Settings())
	const full, free = "europe-west1-b", "us-east1-b"
	polls := 0
	cloud.SetFaults(func(c gce.Call) gce.Fault {
		switch {
		case c.Method == "instances.insert" && c.Location == full:
			return gce.Fault{OperationError: gce.Stockout}
		case c.Method == "zoneOperations.get":
			polls++
			return gce.Fault{LoseReply: polls%3 != 0}
		}
		return gce.Fault{}
	})

	p := f.add("vm", crawl.ProxySpec{AuthSecretRef: f.setLogin("first"), GCP: &crawl.GCPSettings{Zones: []string{full, free}, Image: gce.Image, Address: "static"}})
	f.await(p, wire.ReasonPermanent)
	f.awaitEvent(corev1.EventTypeWarning, "spec.gcp.machineType")

	t.Log("a stockout is reported and the next zone is used; lost polls insert nothing")
	f.patch(p, `{"spec":{"gcp":{"machineType":"e2-micro"}}}`)
	f.await(p, "Ready")
	f.awaitEvent(corev1.EventTypeWarning, gce.Stockout)
	if zone, inserts := path.Base(p.Status.Current().Place), cloud.Calls()["instances.insert"]; zone != free || inserts != 2 {
		t.Errorf("in %s after %d inserts, want %s after 2", zone, inserts, free)
	}

	t.Log("a replacement keeps the static address")
	address := p.Status.IP
	f.setLogin("second")
	f.wake(p)
	f.await(p, "Ready")
	f.fetch(p, "second")
	if p.Status.IP != address {
		t.Errorf("the address changed from %s to %s", address, p.Status.IP)
	}

	f.remove(p)
	if left := cloud.Resources(); len(left) > 0 {
		t.Errorf("leaked %v", left)
	}
	scrape := httptest.NewRecorder()
	promhttp.HandlerFor(f.metrics, promhttp.HandlerOpts{}).ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	metrics := scrape.Body.String()
	for result, count := range map[string]int{"ok": 2, "quota_exceeded": 1} {
		if want := fmt.Sprintf("\nprovider_requests_total{op=\"create\",provider=%q,result=%q} %d\n", f.namespace, result, count); !strings.Contains(metrics, want) {
			t.Errorf("missing %s in:\n%s", want, metrics)
		}
	}
}
