package bench

import (
	"bufio"
	"flag"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

var (
	listLength = flag.Int("list-length", 5000, "how many proxies BenchmarkPoolImport5000 imports")
	listLogins = flag.Bool("list-logins", true, "give each proxy in BenchmarkPoolImport5000 its own login")
)

const (
	// bareWriters is the concurrency of the bare client. It matches a pool's write concurrency.
	bareWriters = 8
	bulkTimeout = 30 * time.Minute
)

// BenchmarkPoolImport5000 times an import until the API can lease every proxy. The baseline is a bare client
// that only writes the same objects, and x-bare is the ratio of the two times.
//
// To show that the import does not starve other work, it also times a new managed Proxy and a new Addon: once
// when a third of the proxies are leasable, and again while the workflows of the pool's members catch up.
func BenchmarkPoolImport5000(b *testing.B) {
	for b.Loop() {
		w := newWorld(b)
		upstream := w.stubUpstream()
		bare := w.writeBare(upstream)
		f := w.newAddonFleet(smallCharts(1))
		providers, _ := w.providersFile("process")
		b.Cleanup(func() { deleteInstances(b, w.registry(providers, newCalls())) })
		api, components := w.startPoolComponents(providers, upstream)
		f.timeOthers("warm-up")

		list := w.bulkList(upstream)
		start := time.Now()
		w.importList("vendor", list, "--timeout=0")
		var during sync.WaitGroup
		w.awaitLeasable(api, *listLength/3)
		during.Go(func() { f.timeOthers("import") })
		w.awaitLeasable(api, *listLength)
		took := time.Since(start)
		during.Wait()
		w.awaitCatchUp()
		f.timeOthers("catch-up")

		b.ReportMetric(0, "ns/op")
		b.ReportMetric(bare.Seconds(), "s-bare")
		b.ReportMetric(took.Seconds(), "s-to-leasable")
		b.ReportMetric(took.Seconds()/bare.Seconds(), "x-bare")
		for name, r := range components {
			b.ReportMetric(w.memory(r).peak, "MiB-"+name)
			b.ReportMetric(w.cpuTime(r).Seconds(), "cpu-s-"+name)
		}
	}
}

// writeBare creates the objects of an import in a namespace that no component watches.
func (w *world) writeBare(upstream string) time.Duration {
	host, _, _ := net.SplitHostPort(upstream)
	namespace := localtest.Namespace(w.tb, w.client, "bare")
	var writers errgroup.Group
	writers.SetLimit(bareWriters)
	start := time.Now()
	for i := range *listLength {
		writers.Go(func() error {
			meta := metav1.ObjectMeta{Namespace: namespace, Name: numbered("bare", i), Labels: map[string]string{crawl.LabelPool: "bare"}}
			p := &crawl.Proxy{ObjectMeta: *meta.DeepCopy(), Spec: crawl.ProxySpec{
				Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: host}, Attributes: map[string]string{crawl.AttributePool: "bare"},
			}}
			if *listLogins {
				p.Spec.AuthSecretRef = &crawl.LocalSecretRef{Name: meta.Name}
				if err := w.client.Create(w.ctx, &corev1.Secret{ObjectMeta: meta, StringData: map[string]string{"username": meta.Name, "password": "password"}}); err != nil {
					return err
				}
			}
			return w.client.Create(w.ctx, p)
		})
	}
	w.must("write the objects", writers.Wait())
	return time.Since(start)
}

// bulkList returns a proxy list. With -list-logins, the entries share upstream and differ by login. Otherwise
// each has its own loopback listener, which answers every request.
func (w *world) bulkList(upstream string) (list []string) {
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	w.tb.Cleanup(func() { _ = server.Close() })
	for i := range *listLength {
		if *listLogins {
			list = append(list, fmt.Sprintf("%s:user-%d:password", upstream, i))
			continue
		}
		l, err := net.Listen("tcp", net.JoinHostPort(address(i).String(), "0"))
		w.must("listen", err)
		go func() { _ = server.Serve(l) }() // ends with server.Close
		list = append(list, l.Addr().String())
	}
	return list
}

// awaitLeasable waits until n proxies are leasable. It reads the pool's capacity from the API's metrics, which
// is cheaper than listing the proxies.
func (w *world) awaitLeasable(api string, n int) {
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(bulkTimeout); w.leasable(api) < n; <-ticker.C {
		if time.Now().After(deadline) {
			w.tb.Fatalf("%d proxies are leasable, want %d", w.leasable(api), n)
		}
	}
}

func (w *world) leasable(api string) int {
	resp, err := http.Get(api + "/metrics")
	w.must("read the API's metrics", err)
	defer func() { _ = resp.Body.Close() }()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), `fairlead_pool_lease_capacity{pool="vendor"} `); ok {
			capacity, err := strconv.ParseFloat(value, 64)
			w.must("parse the pool's capacity", err)
			return int(capacity) / importedMaxLeases
		}
	}
	return 0
}

// awaitCatchUp returns once the workflows of the members are running at full rate.
func (w *world) awaitCatchUp() {
	watch, err := localtest.Client(w.tb, w.rest).Watch(w.ctx, &crawl.ProxyList{}, fromWatchCache(), client.InNamespace(w.namespace), client.HasLabels{crawl.LabelBulk})
	w.must("watch the members", err)
	defer watch.Stop()
	for ready := map[string]bool{}; len(ready) < min(*listLength, 150); {
		p, ok := (<-watch.ResultChan()).Object.(*crawl.Proxy)
		if !ok {
			w.tb.Fatal("the watch on the members has ended")
		} else if p.Status.Phase == crawl.PhaseReady {
			ready[p.Name] = true
		}
	}
}

// timeOthers reports how long a new managed Proxy and a new Addon take to become Ready.
func (f *addonFleet) timeOthers(phase string) {
	b, _ := f.tb.(*testing.B)
	p, start := managed(f.namespace, phase, "process"), time.Now()
	f.must("create a Proxy", f.client.Create(f.ctx, p))
	eventually.Within(b, "the managed Proxy is Ready", bulkTimeout, func() bool { return f.get(p).Status.Phase == crawl.PhaseReady })
	b.ReportMetric(time.Since(start).Seconds(), "s-proxy-"+phase)
	b.ReportMetric(f.sync(f.addon(f.namespace+"-"+phase, numbered("small", 0))).Seconds(), "s-addon-"+phase)
}

// startPoolComponents runs the worker, starter and API, and returns the API's URL.
func (w *world) startPoolComponents(providers, probeTarget string, apiFlags ...string) (string, map[string]*running) {
	api, components := w.reserveAddress(), map[string]*running{}
	for name, flags := range map[string][]string{
		"worker":  {"--providers", providers, "--default-probe-url", "http://" + probeTarget},
		"starter": {"--providers", providers},
		"api":     append([]string{"--http-address", api, "--leases", filepath.Join(w.tb.TempDir(), "leases.db")}, apiFlags...),
	} {
		components[name] = w.start(name, append([]string{
			fairlead(w.tb), name, "--kubeconfig", localtest.Kubeconfig(w.tb, w.rest), "--namespace", w.namespace,
			"--temporal-address", w.temporalAddress, "--temporal-namespace", w.temporalNamespace, "--log-level=warn",
		}, flags...))
	}
	w.awaitListener(api)
	return "http://" + api, components
}
