package gateway

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease/bolt"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

// billingEnv is a gateway in front of an API that stores usage in a lease file. The value of each token is its name.
// The clocks are frozen, so the day does not change and the gateway reuses its leases.
type billingEnv struct {
	*testEnv
	tokens, leases string
	pools          informer
	// handler is nil while the API is down.
	handler     atomic.Pointer[server.API]
	stopElector func()
	// dropReports makes reports of traffic fail, and lostReports counts them.
	dropReports atomic.Bool
	lostReports atomic.Int32
}

func newBillingEnv(t *testing.T, edit func(*Options)) *billingEnv {
	t.Parallel()
	tokens := "tokens:\n"
	for _, name := range []string{"pages", "tunnels", "intercepted"} {
		tokens += fmt.Sprintf("- {name: %s, sha256: '%x', scopes: [crawler]}\n", name, sha256.Sum256([]byte(name)))
	}
	tokens += fmt.Sprintf("- {name: capped, sha256: '%x', scopes: [crawler], byteLimit: {monthly: 20kB}}\n", sha256.Sum256([]byte("capped")))
	tokens += fmt.Sprintf("- {name: reader, sha256: '%x', scopes: [read]}\n", sha256.Sum256([]byte("reader")))
	w := &billingEnv{
		testEnv: &testEnv{t: t, secrets: fake.NewFakeClient(), clock: clocktesting.NewFakeClock(time.Now())},
		tokens:  writeFile(t, "tokens.yaml", tokens), leases: filepath.Join(t.TempDir(), "leases.db"),
	}
	w.startAPI()
	apiURL := serve(t, func(rw http.ResponseWriter, r *http.Request) {
		api := w.handler.Load()
		if r.Method == http.MethodPut && w.dropReports.Load() {
			w.lostReports.Add(1)
			api = nil
		}
		if api == nil {
			panic(http.ErrAbortHandler)
		}
		hideFakeClock(r)
		api.ServeHTTP(rw, r)
	}).URL
	w.api = must(client.New(client.Options{URL: apiURL, Token: "reader"}))
	o := Options{
		APIURL: apiURL, Wait: 30 * time.Second, IdleTimeout: time.Minute, LeaseTTL: time.Hour, MaxConnections: 100, Statistics: true,
		Clock: w.clock, Metrics: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
	}
	edit(&o)
	w.start(o)
	return w
}

func (w *billingEnv) startAPI(proxies ...*crawl.Proxy) {
	log := slog.New(slog.DiscardHandler)
	w.elector = leader.New(leader.Options{Place: bolt.New(w.leases, log), Log: log, Notify: ignoreNotice})
	api := must(server.New(server.Options{
		Elector: w.elector, Secrets: w.secrets, Objects: w.secrets, Workflows: struct{ server.Signaller }{}, Log: log, Clock: w.clock,
		Tokens: must(tokenstore.Open(w.tokens, "", log, clock.RealClock{})),
	}))
	check(api.Watch(w.t.Context(), &w.proxies))
	check(api.WatchPools(w.t.Context(), &w.pools))
	for _, p := range proxies {
		w.proxies.handler.OnAdd(p, true)
	}
	w.stopElector = leasetest.Run(w.t, w.elector)
	w.handler.Store(api)
}

func (w *billingEnv) usage(name string) client.UsageRow {
	return must(w.api.Usage(w.t.Context(), client.UsageQuery{Client: name})).Total
}

// addEndless registers a pool of one proxy that responds with the pool's name. Its tunnels and the path /endless send
// data until they are closed.
func (w *billingEnv) addEndless(pool string) {
	w.add(pool, serve(w.t, func(rw http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect && r.URL.Path != "/endless" {
			_, _ = io.WriteString(rw, pool)
			return
		}
		conn, _, err := http.NewResponseController(rw).Hijack()
		check(err)
		defer func() { _ = conn.Close() }()
		_, err = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		for pace := time.Tick(20 * time.Millisecond); err == nil; <-pace {
			_, err = conn.Write(make([]byte, 2000))
		}
	}).URL, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = pool })
}

// drain starts an endless tunnel and an endless download, and requires that the gateway ends both.
func (w *billingEnv) drain(login string) {
	w.t.Helper()
	for _, conn := range []net.Conn{w.write(login, http.MethodConnect, "shop.example:443", "\r\n"), w.write(login, http.MethodGet, shop+"endless", "\r\n")} {
		reader := bufio.NewReader(conn)
		equal(w.t, "status", must(reader.ReadString('\n'))[:12], "HTTP/1.1 200")
		defer func() {
			if _, err := io.Copy(io.Discard, reader); os.IsTimeout(err) {
				w.t.Error("a transfer continued past the limit")
			}
		}()
	}
}

func TestPoolLimitEndsTransfersAndFallsBack(t *testing.T) {
	w := newBillingEnv(t, func(*Options) {})
	w.addEndless("vendor")
	w.addEndless("own")
	limit := func(size crawl.ByteSize) {
		pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "vendor", UID: "vendor"}}
		pool.Spec.ByteLimit = &crawl.ByteLimit{Daily: &size}
		w.pools.handler.OnAdd(pool, false)
	}
	limit("20kB")
	const ordered, inSession = "pool=vendor>own:pages", "pool=vendor>own,session=s:pages"
	w.expect(ordered, shop, "vendor", "vendor")
	w.expect(inSession, shop, "vendor")
	w.drain("pool=vendor:pages")

	w.expect("pool=vendor:pages", shop, "503 byte_limit")
	w.expect("pool=vendor:tunnels", shop, "503 byte_limit")
	w.expect(ordered, shop, "own", "own")
	w.expect(inSession, shop, "own", "own")
	w.expect("any:pages", shop, "own", "own")

	limit("1GB")
	eventually.Until(t, "a raised limit lets requests through", func() bool {
		got, _ := w.do("pool=vendor:pages", http.MethodGet, shop, "\r\n")
		return got == "vendor"
	})
}

func TestTokenLimitEndsTransfersOfThatTokenOnly(t *testing.T) {
	w := newBillingEnv(t, func(*Options) {})
	w.addEndless("vendor")
	w.addEndless("own")
	w.expect("pool=own:capped", shop, "own")
	w.drain("pool=vendor:capped")
	w.expect("pool=own:capped", shop, "503 byte_limit")
	w.expect("pool=vendor>own:capped", shop, "503 byte_limit")
	w.expect("pool=vendor:pages", shop, "vendor")
}
