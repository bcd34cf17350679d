package gateway

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/sites"
)

const (
	anyProxy = "any:crawler-token"
	// oneLease is the login of a token with a quota of one lease.
	oneLease = "any:limited-token"
	shop     = "http://shop.example/"
)

// testEnv is a gateway in front of the real API and lease engine. The gateway's clock is fake.
type testEnv struct {
	t           *testing.T
	network     *memoryNetwork
	gateway     *Gateway
	address     string
	api         *client.Client
	server      *server.API
	elector     *leader.Elector
	secrets     kubeclient.Client
	proxies     informer
	clock       *clocktesting.FakeClock
	metrics     *prometheus.Registry
	stop        func()
	targetsFile string
	// calls counts the orders that the API has received.
	calls atomic.Int32
}

func newTestEnv(t *testing.T, edits ...func(*Options)) *testEnv {
	return newTestEnvWith(t, "", edits...)
}

// newTestEnvWith is like newTestEnv, and gives the API a targets file with the content targetsFile.
func newTestEnvWith(t *testing.T, targetsFile string, edits ...func(*Options)) *testEnv {
	t.Parallel()

	return newSerialTestEnv(t, targetsFile, edits...)
}

// newSerialTestEnv is like newTestEnvWith, for a test that must not run beside others.
func newSerialTestEnv(t *testing.T, targetsFile string, edits ...func(*Options)) *testEnv {
	return newTestEnvOn(t, nil, targetsFile, edits...)
}

func newTestEnvOn(t *testing.T, network *memoryNetwork, targetsFile string, edits ...func(*Options)) *testEnv {
	log := slog.New(slog.DiscardHandler)
	w := &testEnv{t: t, network: network, secrets: fake.NewFakeClient(), clock: clocktesting.NewFakeClock(time.Now()), metrics: prometheus.NewRegistry()}
	tokens := filepath.Join(t.TempDir(), "tokens.yaml")
	check(os.WriteFile(tokens, fmt.Appendf(nil, `tokens:
- {name: crawler, sha256: "%x", scopes: [crawler]}
- {name: limited, sha256: "%x", scopes: [crawler], quota: {leases: 1}}
- {name: roomy, sha256: "%x", scopes: [crawler], quota: {leases: 20}}
- {name: operator, sha256: "%x", scopes: [operator]}
`, sha256.Sum256([]byte("crawler-token")), sha256.Sum256([]byte("limited-token")), sha256.Sum256([]byte("roomy-token")),
		sha256.Sum256([]byte("operator-token"))), 0o600))
	w.elector = leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log, Notify: ignoreNotice})
	w.targetsFile = writeFile(t, "targets.yaml", targetsFile)
	targets := must(sites.Open(w.targetsFile, log, clock.RealClock{}))
	done, cancel := context.WithCancel(t.Context())
	cancel()
	targets.Follow(done, w.elector.SetBudgets)
	api := must(server.New(server.Options{
		Targets: targets,
		Elector: w.elector, Secrets: w.secrets, Objects: w.secrets, Workflows: struct{ server.Signaller }{}, Log: log,
		Tokens: must(tokenstore.Open(tokens, "", log, clock.RealClock{})),
	}))
	w.server = api
	check(api.Watch(t.Context(), &w.proxies))
	leasetest.Run(t, w.elector)
	apiURL := w.serve(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == reservation.PathReserve {
			w.calls.Add(1)
		}
		hideFakeClock(r)
		api.ServeHTTP(rw, r)
	})
	w.api = must(client.New(client.Options{URL: apiURL, Token: "crawler-token", HTTPClient: &http.Client{Transport: network.transport(t)}}))
	o := Options{
		APIURL: apiURL, Wait: 30 * time.Second, IdleTimeout: time.Minute, HedgeAfter: time.Minute, LeaseTTL: 30 * time.Minute, Grace: 2 * time.Minute, MaxConnections: 100,
		Clock: w.clock, Metrics: w.metrics, Log: log,
	}

	if network != nil {
		o.APITransport = network.transport(t)
		o.Dial = network.dial
	}

	for _, edit := range edits {
		edit(&o)
	}
	w.start(o)
	return w
}

func (w *testEnv) start(o Options) {
	g := must(New(o))
	l := w.network.listen()
	w.gateway, w.address = g, l.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() { check(g.Serve(ctx, l)); close(stopped) }()
	var ticking sync.WaitGroup
	if fake, ok := o.Clock.(*clocktesting.FakeClock); ok {
		// Gathering all metrics at each tick would be costly.
		polled := prometheus.NewRegistry()
		polled.MustRegister(g.metrics.waiting)

		waiting := func() bool { return gaugeOf(polled, "fairlead_gateway_waiting_requests") > 0 }
		ticking.Go(func() { advanceWhileWaiting(ctx, fake, waiting) })
	}
	w.stop = func() {
		cancel()
		<-stopped
		ticking.Wait()
	}
	w.t.Cleanup(w.stop)
}

// add registers a Ready proxy whose "name" attribute equals its name.
func (w *testEnv) add(name, proxyURL string, maxLeases int32, edits ...func(*crawl.Proxy)) *crawl.Proxy {
	u := must(url.Parse(proxyURL))
	port := int32(must(strconv.Atoi(u.Port())))
	p := &crawl.Proxy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)},
		Spec: crawl.ProxySpec{
			Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Scheme: crawl.Scheme(u.Scheme), Host: u.Hostname(), Port: port},
			MaxLeases: maxLeases, Attributes: map[string]string{"pool": "test", "name": name},
		},
		Status: crawl.ProxyStatus{Phase: crawl.PhaseReady, IP: u.Hostname(), Port: port, Conditions: []metav1.Condition{
			{Type: crawl.ConditionReady, Status: metav1.ConditionTrue}, {Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue},
		}},
	}
	if password, ok := u.User.Password(); ok {
		p.Spec.AuthSecretRef = &crawl.LocalSecretRef{Name: name}
		check(w.secrets.Create(w.t.Context(), &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, Labels: map[string]string{crawl.LabelCloudInit: "true"}},
			Data:       map[string][]byte{"username": []byte(u.User.Username()), "password": []byte(password)},
		}))
	}
	for _, edit := range edits {
		edit(p)
	}
	w.proxies.handler.OnAdd(p, false)
	return p
}

// serve starts a server on the environment's network, and returns its URL.
func (w *testEnv) serve(h http.HandlerFunc) string {
	l := w.network.listen()
	s := &http.Server{Handler: h, ReadHeaderTimeout: time.Hour}

	var serving sync.WaitGroup

	serving.Go(func() { _ = s.Serve(l) })
	w.t.Cleanup(func() {
		_ = s.Close()

		serving.Wait()
	})

	return "http://" + l.Addr().String()
}

// stub registers a proxy that responds to everything with its name, and accepts CONNECT.
func (w *testEnv) stub(name string, maxLeases int32) *crawl.Proxy {
	return w.add(name, w.serve(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			_, _ = io.WriteString(rw, name)

			return
		}

		// A proxy leaves its tunnel open, whereas net/http would close the connection after its response.
		conn, _, err := http.NewResponseController(rw).Hijack()
		check(err)

		defer func() { _ = conn.Close() }()

		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"+name)
		_, _ = io.Copy(io.Discard, conn)
	}), maxLeases)
}

// write sends a request on a new connection. rest holds further headers, a blank line and the body.
func (w *testEnv) write(login, method, target, rest string) net.Conn {
	conn := must(w.network.dial(w.t.Context(), "tcp", w.address))
	w.t.Cleanup(func() { _ = conn.Close() })
	check(conn.SetDeadline(time.Now().Add(time.Minute + min(w.gateway.options.TurnWait, slots.MaxTurnWait))))
	must(fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: shop.example\r\nProxy-Authorization: Basic %s\r\n%s",
		method, target, base64.StdEncoding.EncodeToString([]byte(login)), rest))
	return conn
}

func (w *testEnv) send(login, method, target, rest string) (*http.Response, net.Conn) {
	conn := w.write(login, method, target, rest)
	return must(http.ReadResponse(bufio.NewReader(conn), nil)), conn
}

// do returns the body of a 200 response, or else the status and the gateway's error code.
func (w *testEnv) do(login, method, target, rest string) (string, http.Header) {
	resp, conn := w.send(login, method, target, rest)
	defer func() { _ = conn.Close() }()
	if resp.StatusCode != http.StatusOK || method == http.MethodConnect {
		return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get(headerError))), resp.Header
	}
	return string(must(io.ReadAll(resp.Body))), resp.Header
}

// expect sends one GET for each wanted result, and returns the last response's header.
func (w *testEnv) expect(login, target string, wanted ...string) (header http.Header) {
	w.t.Helper()
	for i, want := range wanted {
		var got string
		if got, header = w.do(login, http.MethodGet, target, "\r\n"); got != want {
			w.t.Fatalf("request %d as %q: got %q, want %q", i+1, login, got, want)
		}
	}
	return header
}

// expectUntilCooldown repeats a request with the same result, until a proxy has a cooldown.
func (w *testEnv) expectUntilCooldown(target, want, proxy string) {
	w.t.Helper()
	eventually.Until(w.t, proxy+" has a cooldown", func() bool {
		w.expect(anyProxy, target, want)

		return len(w.cooldowns(proxy)) > 0
	})
}

// expectAfterWait checks the response to a request that times out while waiting for a lease. It uses a second
// gateway with a short wait, and repeats the request if the wait expired before the API's first reply.
func (w *testEnv) expectAfterWait(login, target, want string) {
	w.t.Helper()
	second := w.replica(func(o *Options) { o.Wait = time.Second })
	var got string
	eventually.Until(w.t, "the API replies", func() bool {
		got, _ = second.do(login, http.MethodGet, target, "\r\n")
		return got != "503 api_unavailable"
	})
	if got != want {
		w.t.Fatalf("request as %q: got %q, want %q", login, got, want)
	}
	second.stop()
	eventually.Until(w.t, "the API's queue is empty", func() bool { return w.queued() == 0 })
}

// replica starts another gateway on the same API. Its Wait caps every wait, unless edit sets TurnWait.
func (w *testEnv) replica(edit func(*Options)) *testEnv {
	second := &testEnv{t: w.t, network: w.network}
	o := w.gateway.options
	o.TurnWait = 0
	o.Metrics = prometheus.NewRegistry()
	edit(&o)
	second.start(o)
	return second
}

// queued counts the requests that wait at the API.
func (w *testEnv) queued() int {
	_, n := must(w.elector.Engine()).Totals()
	return n
}

func (w *testEnv) gauge(name string) float64 { return gaugeOf(w.metrics, name) }

func gaugeOf(metrics prometheus.Gatherer, name string) float64 {
	for _, family := range must(metrics.Gather()) {
		if family.GetName() == name {
			return family.GetMetric()[0].GetGauge().GetValue()
		}
	}
	panic("no metric " + name)
}

// advanceClockUntil advances the gateway's clock until a condition holds.
func (w *testEnv) advanceClockUntil(what string, holds func() bool) {
	w.t.Helper()
	eventually.Until(w.t, what, func() bool {
		w.clock.Step(time.Second)
		return holds()
	})
}

// awaitLeases lets idle leases expire until n are left.
func (w *testEnv) awaitLeases(n int) {
	w.t.Helper()
	eventually.Until(w.t, fmt.Sprint(n, " active leases"), func() bool {
		w.clock.Step(time.Minute)
		return len(must(w.api.List(w.t.Context()))) == n
	})
}

// cooldowns lists the cooldowns of proxies as "proxy target result".
func (w *testEnv) cooldowns(names ...string) (found []string) {
	for _, name := range names {
		for _, c := range must(w.api.ProxyDetails(w.t.Context(), "ns", name)).Cooldowns {
			found = append(found, fmt.Sprint(name, " ", c.Target, " ", c.Result))
		}
	}
	return found
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func writeFile(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	check(os.WriteFile(path, []byte(content), 0o600))
	return path
}

func serve(t *testing.T, h http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

// informer lets a test deliver Proxy events to the API.
type informer struct {
	cache.Informer
	handler toolscache.ResourceEventHandler
}

func (i *informer) GetInformer(context.Context, kubeclient.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return i, nil
}

func (i *informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	i.handler = h
	return i, nil
}

func (i *informer) HasSyncedChecker() toolscache.DoneChecker { return i }
func (i *informer) Name() string                             { return "proxies" }
func (i *informer) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
