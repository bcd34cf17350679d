package bench

import (
	"context"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/elazarl/goproxy"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/worker"
)

var probeSize = flag.Int("probe.proxies", 5000, "proxies in BenchmarkProbeSchedule")

// BenchmarkProbeTargetDown checks that none of 500 proxies is marked unhealthy when their probe target is down.
// The outage lasts for twice as many probes as the failure threshold. Only the prober runs. flipped counts the
// proxies that were wrongly marked.
func BenchmarkProbeTargetDown(b *testing.B) {
	const size, interval = 500, 2 * time.Second
	for b.Loop() {
		target, proxy := probeTarget(b), probeForwarder(b)
		f := startProbedFleet(b, size, interval, target.URL, func(int) *httptest.Server { return proxy })
		time.Sleep(2 * interval)
		target.Close()
		time.Sleep(2 * probe.DefaultFailureThreshold * interval)
		f.stop()
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(len(f.unhealthy)), "flipped")
		if failed := f.verdicts[probe.TargetDown]; len(f.unhealthy) > 0 || failed < size*probe.DefaultFailureThreshold {
			b.Errorf("%d proxies flipped; verdicts: %v", len(f.unhealthy), f.verdicts)
		}
	}
}

// BenchmarkProbeSchedule probes 5,000 proxies every 10 s, a tenth of which never answer. Only the prober runs.
// p99-late-ms is how far the time between two results of one proxy exceeds the interval. fds-early and fds-late
// count the open descriptors, including the server side of each connection.
func BenchmarkProbeSchedule(b *testing.B) {
	const interval = 10 * time.Second
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	b.Cleanup(silent.Close)
	target, proxy := probeTarget(b), probeForwarder(b)
	for b.Loop() {
		f := startProbedFleet(b, *probeSize, interval, target.URL, func(i int) *httptest.Server {
			if i < *probeSize/10 {
				return silent
			}
			return proxy
		})
		time.Sleep(interval)
		early := medianDescriptors(b, interval)
		time.Sleep(3 * interval)
		late := medianDescriptors(b, interval)
		f.stop()
		slices.Sort(f.gaps)
		lateness := percentile(f.gaps, 99) - interval
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(millis(lateness), "p99-late-ms")
		b.ReportMetric(float64(early), "fds-early")
		b.ReportMetric(float64(late), "fds-late")
		if lateness > time.Second || late > early*5/4 || len(f.last) != *probeSize || len(f.unhealthy) != *probeSize/10 {
			b.Errorf("p99 lateness %s, descriptors %d then %d, %d probed, %d unhealthy", lateness, early, late, len(f.last), len(f.unhealthy))
		}
	}
}

// BenchmarkProbeWithdrawal measures for how many seconds the real worker and API keep offering a proxy that
// dies just after passing a probe.
func BenchmarkProbeWithdrawal(b *testing.B) {
	const interval = 2 * time.Second
	const limit = probe.DefaultFailureThreshold*interval + 2*time.Second
	for name, temporalDown := range map[string]bool{"temporal-up": false, "temporal-down": true} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				took := newWorld(b).timeWithdrawal(interval, temporalDown)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(took.Seconds(), "seconds")
				b.ReportMetric(limit.Seconds(), "limit-seconds")
				if took > limit {
					b.Errorf("withdrawn after %s, limit %s", took, limit)
				}
			}
		})
	}
}

func (w *world) timeWithdrawal(interval time.Duration, temporalDown bool) time.Duration {
	probed := make(chan struct{})
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		select {
		case probed <- struct{}{}:
		default:
		}
	}))
	defer target.Close()
	proxy, address := probeForwarder(w.tb), releasedAddress()
	providers, _ := w.providersFile("process")
	launch := func(component, temporal string, flags ...string) *running {
		return w.start(component, append([]string{
			fairlead(w.tb), component, "--kubeconfig", localtest.Kubeconfig(w.tb, w.rest), "--namespace", w.namespace,
			"--temporal-address", temporal, "--temporal-namespace", w.temporalNamespace,
		}, flags...))
	}
	launch("api", w.temporalAddress, "--http-address", address, "--leases", filepath.Join(w.tb.TempDir(), "leases.db"))
	workerFlags := []string{"--providers", providers, "--default-probe-url", target.URL}
	first := launch("worker", w.temporalAddress, workerFlags...)
	w.must("create a Proxy", w.client.Create(w.ctx, probedProxy(w.namespace, "p", proxy, interval)))
	api, err := apiclient.New(apiclient.Options{URL: "http://" + address})
	w.must("create the API client", err)
	awaitLendable := func(want bool) {
		eventually.Until(w.tb, "the API offers or withdraws the proxy", func() bool {
			p, err := api.ProxyDetails(w.ctx, w.namespace, "p")
			return err == nil && p.Lendable == want
		})
	}
	awaitLendable(true)
	if temporalDown { // other benchmarks share the Temporal server, so restart the worker with an unreachable address instead of stopping it
		w.must("stop the worker", first.stop())
		launch("worker", releasedAddress(), workerFlags...)
	}
	select {
	case <-probed:
	case <-time.After(time.Minute):
		w.tb.Fatal("the proxy is not probed")
	}
	proxy.Close()
	start := time.Now()
	awaitLendable(false)
	return time.Since(start)
}

// probedFleet runs the worker's prober over real sockets. It stands in for the object cache and
// the workflows. Read its results after stop.
type probedFleet struct {
	proxies []crawl.Proxy
	stop    func()

	mu        sync.Mutex
	last      map[string]time.Time
	gaps      []time.Duration
	verdicts  map[probe.Verdict]int
	unhealthy map[string]bool
}

func startProbedFleet(b *testing.B, size int, interval time.Duration, url string, server func(int) *httptest.Server) *probedFleet {
	f := &probedFleet{last: map[string]time.Time{}, verdicts: map[probe.Verdict]int{}, unhealthy: map[string]bool{}}
	for i := range size {
		p := probedProxy("bench", numbered("p", i), server(i), interval)
		p.UID = types.UID(p.Name)
		p.Status.Conditions = []metav1.Condition{{Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue}}
		f.proxies = append(f.proxies, *p)
	}
	ctx, cancel := context.WithCancel(b.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		worker.Probe(ctx, worker.ProbeOptions{Cache: f, Signaller: f, Metrics: f, DefaultURL: url, Log: localtest.Quiet()})
	})
	f.stop = func() { cancel(); wg.Wait() }
	return f
}

// List returns the fleet's Proxies, and no objects of any other kind.
func (f *probedFleet) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if proxies, ok := list.(*crawl.ProxyList); ok {
		proxies.Items = slices.Clone(f.proxies)
	}
	return nil
}

func (*probedFleet) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return os.ErrNotExist
}

func (f *probedFleet) Health(_ context.Context, ref wire.ProxyRef, h wire.Health) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !h.Healthy {
		f.unhealthy[ref.Name] = true
	}
	return nil
}

func (f *probedFleet) Probed(_, name string, r probe.Result) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if last, ok := f.last[name]; ok {
		f.gaps = append(f.gaps, time.Since(last))
	}
	f.last[name] = time.Now()
	f.verdicts[r.Verdict]++
}

func (*probedFleet) Forget(_, _ string) {}

func probedProxy(namespace, name string, server *httptest.Server, interval time.Duration) *crawl.Proxy {
	at := server.Listener.Addr().(*net.TCPAddr).AddrPort()
	p := external(namespace, name, at.Addr().Unmap(), int32(at.Port()))
	p.Spec.HealthCheck = &crawl.HealthCheck{Interval: &metav1.Duration{Duration: interval}}
	return p
}

func probeTarget(tb testing.TB) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	tb.Cleanup(server.Close)
	return server
}

func probeForwarder(tb testing.TB) *httptest.Server {
	proxy := goproxy.NewProxyHttpServer()
	proxy.Logger = log.New(io.Discard, "", 0)
	server := httptest.NewServer(proxy)
	tb.Cleanup(server.Close)
	return server
}

// releasedAddress returns a loopback address on which nothing listens.
func releasedAddress() string {
	server := httptest.NewServer(nil)
	defer server.Close()
	return server.Listener.Addr().String()
}

func medianDescriptors(tb testing.TB, during time.Duration) int {
	counts := make([]int, 21)
	for i := range counts {
		time.Sleep(during / time.Duration(len(counts)))
		open, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			tb.Fatal(err)
		}
		counts[i] = len(open)
	}
	slices.Sort(counts)
	return counts[len(counts)/2]
}
