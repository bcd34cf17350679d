package bench

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/traffic"
)

var (
	consoleProxies = flag.Int("console-proxies", 5000, "how many proxies BenchmarkConsole and BenchmarkTrafficDay have")
	consoleHosts   = flag.Int("console-hosts", 100_000, "how many hosts their statistics see")
	consoleSamples = flag.Int("console-samples", 300, "how often BenchmarkConsole loads each page")
)

// busySite is crawled through every proxy, and has banned a tenth of them.
const busySite = "shop.test"

// browser holds the session that signIn starts.
var browser http.Client

// BenchmarkConsole runs `fairlead api` with one pool of 5,000 proxies. It reports how much its resident memory
// grows while gateways send the traffic of 100,000 hosts, and then the p99 response time of each page.
func BenchmarkConsole(b *testing.B) {
	w := newWorld(b)
	w.seedPool("vendor", *consoleProxies)
	address := w.reserveAddress()
	api, base := w.start("api", []string{
		fairlead(b), "api", "--kubeconfig", localtest.Kubeconfig(b, w.rest), "--namespace", w.namespace, "--log-level=warn", "--http-address", address,
		"--temporal-address", w.temporalAddress, "--temporal-namespace", w.temporalNamespace, "--leases", filepath.Join(b.TempDir(), "leases.db"),
		"--tokens", testutil.TokensFile(b),
	}), "http://"+address
	w.awaitListener(address)
	eventually.Within(b, "the API is ready", waitTimeout, func() bool {
		_, err := callAPI(http.MethodGet, base+"/readyz", nil)
		return err == nil
	})
	w.signIn(base)
	proxy := func(i int) string { return w.namespace + "/" + numbered("p", i%*consoleProxies) }

	before := w.memory(api).resident
	grown := 0.0
	w.sendTraffic(base, *consoleHosts+*consoleProxies, func(i int) traffic.Event {
		if i%1000 == 0 {
			grown = max(grown, w.memory(api).resident-before)
		}
		return crawlEvent(i, proxy(i), time.Now())
	})
	b.ReportMetric(max(grown, w.memory(api).resident-before), "api-MiB-growth")

	for i := 0; i < *consoleProxies; i += 10 {
		_, err := callAPI(http.MethodPost, base+"/v1/proxies/"+proxy(i)+"/cooldowns", []byte(`{"target": "`+busySite+`", "seconds": 3600}`))
		w.must("start a cooldown", err)
	}
	for name, path := range map[string]string{
		"overview": "/", "proxies": "/proxies", "search": "/proxies?q=" + busySite, "proxy": "/proxies/" + proxy(0),
		"pools": "/pools", "pool": "/pools/" + w.namespace + "/vendor?window=day", "sites": "/sites?window=day", "site": "/sites/" + busySite,
	} {
		took := make([]time.Duration, *consoleSamples)
		for i := range took {
			start := time.Now()
			page, err := callAPI(http.MethodGet, base+path, nil)
			if took[i] = time.Since(start); err != nil || strings.Contains(page, "Cannot get") || !strings.Contains(page, "<table") {
				b.Fatalf("%s: %v\n%s", path, err, page)
			}
		}
		slices.Sort(took)
		b.ReportMetric(millis(percentile(took, 99)), name+"-ms-p99")
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkTrafficDay reports the heap of the API's statistics after 25 simulated hours. Every
// five minutes, each proxy serves three busy sites, and a share of the other hosts is visited.
func BenchmarkTrafficDay(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	const steps = 25 * 12
	before, now, hosts := heap(), time.Now(), 0
	store := traffic.NewStore(now, func(string) (string, bool) { return "bench/vendor", true })
	for step := 1; step <= steps; step++ {
		now = now.Add(5 * time.Minute)
		visit := func(host string, i int) {
			store.Add(&traffic.Event{Key: traffic.Key{Host: host, Proxy: "bench/" + numbered("p", i%*consoleProxies)}, At: now, Result: traffic.OK})
		}
		for i := range 3 * *consoleProxies {
			visit(fmt.Sprint("busy", i / *consoleProxies, ".test"), i)
		}
		for ; hosts < *consoleHosts*step/steps; hosts++ {
			visit(benchHost(hosts), hosts)
		}
	}
	b.ReportMetric(heap()-before, "heap-MiB")
	b.ReportMetric(0, "ns/op")
	runtime.KeepAlive(store)
}

// crawlEvent returns the ith request of a simulated crawl. The first -console-hosts requests each go to a
// different host. The rest go to busySite, which bans one in ten.
func crawlEvent(i int, proxy string, now time.Time) traffic.Event {
	e := traffic.Event{Key: traffic.Key{Host: benchHost(i), Proxy: proxy}, At: now, Result: traffic.OK, Latency: time.Millisecond, Received: pageSize, WireReceived: pageSize}
	if i >= *consoleHosts {
		if e.Host = busySite; i%10 == 0 {
			e.Result = traffic.Banned
		}
	}
	return e
}

// sendTraffic sends n events to the API as a gateway does. The batches are small enough that traffic.Meter
// reports each host individually.
func (w *world) sendTraffic(api string, n int, event func(int) traffic.Event) {
	var meter traffic.Meter
	for i := range n {
		if meter.Add(new(event(i))); i%1000 == 999 || i == n-1 {
			body, err := json.Marshal(traffic.Batch{Now: time.Now().UnixNano(), Samples: meter.Take(), Wire: true})
			w.must("encode a batch", err)
			_, err = callAPI(http.MethodPut, fmt.Sprint(api, traffic.PathBatch, i), body)
			w.must("send a batch", err)
		}
	}
}

// seedPool writes a pool and its Ready members. No worker runs, so they do not change.
func (w *world) seedPool(name string, n int) {
	w.must("create the pool", w.client.Create(w.ctx, &crawl.ProxyPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name},
		Spec:       crawl.ProxyPoolSpec{List: &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: name}}},
	}))
	f := &fleet{world: w, port: 3128, proxies: make([]*crawl.Proxy, n)}
	f.each("seed a member", func(i int) error {
		p := external(w.namespace, numbered("p", i), address(i), f.port)
		p.Labels, p.Spec.Attributes = map[string]string{crawl.LabelPool: name}, map[string]string{crawl.AttributePool: name, "country": "de", "kind": "datacenter"}
		return errors.Join(w.client.Create(w.ctx, p), f.seedInstance(p, address(i)), w.client.Status().Update(w.ctx, p))
	})
}

func callAPI(method, url string, body []byte) (string, error) {
	req, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+testutil.OperatorToken)

	resp, err := browser.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %.300s", method, url, resp.Status, text)
	}
	return string(text), err
}

// signIn signs browser in to the console at base.
func (w *world) signIn(base string) {
	jar, err := cookiejar.New(nil)
	w.must("create a cookie jar", err)

	browser.Jar = jar

	resp, err := browser.PostForm(base+"/login", url.Values{"token": {testutil.OperatorToken}})
	w.must("sign in", err)
	w.must("close the page", resp.Body.Close())
}
