package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-chi/chi/v5"
	"golang.org/x/sys/unix"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/yaml"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease/bolt"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/temporal/wire"
)

const (
	// Each of httpConnections sends acquire/release pairs back to back, for pairRounds rounds of pairTime each.
	httpConnections = 256
	pairTime        = 2 * time.Second
	pairRounds      = 6
	pairProxies     = 200
)

// BenchmarkLeaseHTTP measures acquire/release pairs over HTTP with a bbolt journal. The baseline ("floor") is a
// pair of trivial handlers on the same server, with the same middleware and similar bodies.
//
// of-floor is the throughput ratio, and x-floor-p99 the p99 latency ratio. ms-fsync is the cost of a 16 KiB synced
// append on that disk; each request waits for two, batched with concurrent requests.
// of-floor-by-cpu is what of-floor would be if no core waited for the disk, and busy-cores shows how far that is so.
//
// Rounds of 2 s alternate between the API and the baseline.
func BenchmarkLeaseHTTP(b *testing.B) {
	w := newWorld(b)
	url, token := w.serveLeases(b)
	ours := &pairs{url: url + "/v1/leases", token: token}
	floor := &pairs{url: url + "/floor/leases", token: token}
	ours.run(b, pairTime) // warm up: open the connections
	floor.run(b, pairTime)
	ours.reset()
	floor.reset()
	for b.Loop() {
		for range pairRounds {
			floor.run(b, pairTime)
			ours.run(b, pairTime)
		}
	}
	slices.Sort(ours.took)
	slices.Sort(floor.took)
	b.ReportMetric(0, "ns/op") // would cover all rounds
	b.ReportMetric(ours.rate(), "pairs/s")
	b.ReportMetric(floor.rate(), "floor-pairs/s")
	b.ReportMetric(ours.rate()/floor.rate(), "of-floor")
	b.ReportMetric(millis(percentile(ours.took, 99)), "ms-p99")
	b.ReportMetric(millis(percentile(floor.took, 99)), "floor-ms-p99")
	b.ReportMetric(float64(percentile(ours.took, 99))/float64(percentile(floor.took, 99)), "x-floor-p99")
	b.ReportMetric(millis(fsyncTime(b)), "ms-fsync")
	b.ReportMetric(floor.cpuPerPair()/ours.cpuPerPair(), "of-floor-by-cpu")
	b.ReportMetric(ours.cpu.Seconds()/ours.spent.Seconds(), "busy-cores")
	b.ReportMetric(floor.cpu.Seconds()/floor.spent.Seconds(), "floor-busy-cores")
}

// serveLeases runs the API server with seeded External proxies and a bbolt journal.
func (w *world) serveLeases(b *testing.B) (url, token string) {
	b.Helper()
	f := &fleet{world: w, port: 3128}
	f.seed(pairProxies, func(int) string { return "" })
	dir := b.TempDir()
	log := slog.New(slog.NewJSONHandler(io.Discard, nil))
	d := leader.New(leader.Options{Place: bolt.New(filepath.Join(dir, "leases.db"), log), Log: log})
	tokens, token := w.tokensFile(filepath.Join(dir, "tokens.yaml"), log)
	api, err := server.New(server.Options{
		Elector: d, Secrets: w.client, Objects: w.client, Workflows: noWorkflows{}, Tokens: tokens, Log: log,
	})
	w.must("create the API server", err)
	api.Mount(floor)

	l, err := net.Listen("tcp", "127.0.0.1:0")
	w.must("listen", err)
	proxies, err := cache.New(w.rest, cache.Options{Scheme: w.client.Scheme(), DefaultNamespaces: map[string]cache.Config{w.namespace: {}}})
	w.must("create a cache", err)
	ctx, stop := context.WithCancel(w.ctx)
	var components sync.WaitGroup
	components.Go(func() { d.Run(ctx) })
	components.Go(func() { _ = proxies.Start(ctx) })
	components.Go(func() { _ = server.Serve(ctx, l, api, log, nil) })
	b.Cleanup(func() {
		stop()
		components.Wait()
	})
	w.must("watch the Proxies", api.Watch(ctx, proxies))
	<-d.Opened()
	return "http://" + l.Addr().String(), token
}

// tokensFile writes and opens a tokens file with one crawler token.
func (w *world) tokensFile(path string, log *slog.Logger) (tokens *tokenstore.Store, token string) {
	w.tb.Helper()
	token, hash := tokenstore.Generate()
	data, err := yaml.Marshal(map[string]any{"tokens": []any{
		map[string]any{"name": "crawler", "sha256": hash, "scopes": []string{string(access.ScopeCrawler)}},
	}})
	w.must("write the tokens file", err)
	w.must("write the tokens file", os.WriteFile(path, data, 0o600))
	tokens, err = tokenstore.Open(path, "", log, clock.RealClock{})
	w.must("read the tokens file", err)
	return tokens, token
}

// noWorkflows discards the API's workflow signals.
type noWorkflows struct{}

func (noWorkflows) Lease(context.Context, wire.ProxyRef) error { return nil }

// leaseRequest and leaseResponse are the JSON bodies of an acquire call.
type leaseRequest struct {
	Selector   map[string]string `json:"selector"`
	Target     string            `json:"target"`
	TTLSeconds int64             `json:"ttlSeconds"`
}

type leaseResponse struct {
	LeaseID string `json:"leaseID"`
	Proxy   struct {
		Namespace  string            `json:"namespace"`
		Name       string            `json:"name"`
		Scheme     crawl.Scheme      `json:"scheme"`
		Host       string            `json:"host"`
		Port       int32             `json:"port"`
		URL        string            `json:"url"`
		Attributes map[string]string `json:"attributes"`
	} `json:"proxy"`
	ExpiresAt  time.Time `json:"expiresAt"`
	TTLSeconds int64     `json:"ttlSeconds"`
}

// floor mounts the baseline handlers, which only decode and encode JSON.
func floor(r chi.Router) {
	r.Post("/floor/leases", func(w http.ResponseWriter, r *http.Request) {
		var req leaseRequest
		if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a := leaseResponse{LeaseID: rand.Text(), ExpiresAt: time.Now().UTC(), TTLSeconds: req.TTLSeconds}
		a.Proxy.Namespace, a.Proxy.Name, a.Proxy.Scheme, a.Proxy.Host, a.Proxy.Port = "bench-abcde", "p-00000", "http", "127.32.0.1", 3128
		a.Proxy.URL, a.Proxy.Attributes = "http://127.32.0.1:3128", map[string]string{}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		_ = json.NewEncoder(w).Encode(a)
	})
	r.Delete("/floor/leases/{id}", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
}

// pairs sends acquire/release request pairs and records their latencies.
type pairs struct {
	url, token string

	client *http.Client
	took   []time.Duration
	spent  time.Duration
	// cpu is the CPU time of the clients and the server.
	cpu time.Duration
}

func (p *pairs) reset() { *p = pairs{url: p.url, token: p.token, client: p.client} }

func (p *pairs) cpuPerPair() float64 { return p.cpu.Seconds() / float64(len(p.took)) }

// ownCPUTime returns the CPU time that this process has used.
func ownCPUTime() time.Duration {
	var usage unix.Rusage

	_ = unix.Getrusage(unix.RUSAGE_SELF, &usage) // it fails only for invalid arguments

	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// rate returns pairs per second.
func (p *pairs) rate() float64 { return float64(len(p.took)) / p.spent.Seconds() }

func (p *pairs) run(b *testing.B, during time.Duration) {
	b.Helper()
	if p.client == nil {
		p.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: httpConnections, MaxConnsPerHost: httpConnections}}
	}
	took := make([][]time.Duration, httpConnections)
	start := time.Now()
	cpuBefore := ownCPUTime()
	var all sync.WaitGroup
	for i := range httpConnections {
		all.Go(func() {
			for time.Since(start) < during {
				sent := time.Now()
				if err := p.pair(b.Context()); err != nil {
					b.Errorf("lease: %v", err)
					return
				}
				took[i] = append(took[i], time.Since(sent))
			}
		})
	}
	all.Wait()
	p.spent += time.Since(start)
	p.cpu += ownCPUTime() - cpuBefore
	p.took = append(p.took, slices.Concat(took...)...)
}

// pair acquires a lease and releases it.
func (p *pairs) pair(ctx context.Context) error {
	body, err := json.Marshal(leaseRequest{Target: "shop.example", TTLSeconds: 60})
	if err != nil {
		return err
	}
	var lease leaseResponse
	if err := p.send(ctx, http.MethodPost, p.url, body, http.StatusCreated, &lease); err != nil {
		return err
	}
	return p.send(ctx, http.MethodDelete, p.url+"/"+lease.LeaseID, nil, http.StatusNoContent, nil)
}

func (p *pairs) send(ctx context.Context, method, url string, body []byte, want int, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+p.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode != want:
		return fmt.Errorf("%s %s returned %d %s", method, url, resp.StatusCode, data)
	case into == nil:
		return nil
	}
	return json.Unmarshal(data, into)
}

// fsyncTime returns the mean time to append 16 KiB to a file and sync it to disk.
func fsyncTime(b *testing.B) time.Duration {
	b.Helper()
	const times = 100

	f, err := os.OpenFile(filepath.Join(b.TempDir(), "fsync"), os.O_WRONLY|os.O_CREATE|unix.O_DSYNC, 0o600)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	block := make([]byte, 16<<10)
	start := time.Now()
	for range times {
		if _, err := f.Write(block); err != nil {
			b.Fatal(err)
		}
	}
	return time.Since(start) / times
}
