package slots_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/sites"
)

const (
	token     = "crawler-token"
	maxLeases = 10
	// The TTL is longer than the default, so that a slot outlasts the share of a gateway that is cut off.
	leaseTTL = time.Minute
	grace    = 20 * time.Second
)

var quiet = slog.New(slog.DiscardHandler)

// cluster is the real API and any number of brokers, joined by links that can fail. It runs in a synctest bubble.
type cluster struct {
	t       *testing.T
	dir     string
	proxies int
	place   *leasetest.Place
	// api is nil while the API is stopped.
	api atomic.Pointer[apiProcess]

	mu     sync.Mutex
	random *rand.Rand
}

type apiProcess struct {
	http.Handler
	elector *leader.Elector
	stop    func()
}

func newCluster(t *testing.T, seed uint64, proxies int, targets string) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), proxies: proxies, place: leasetest.NewPlace(), random: rand.New(rand.NewPCG(seed, 0))}
	tokens := fmt.Sprintf(`tokens: [{name: crawler, sha256: "%x", scopes: [crawler]}]`, sha256.Sum256([]byte(token)))
	check(os.WriteFile(filepath.Join(c.dir, "tokens.yaml"), []byte(tokens), 0o600))
	check(os.WriteFile(filepath.Join(c.dir, "targets.yaml"), []byte(targets), 0o600))
	c.startAPI()
	return c
}

func (c *cluster) startAPI() {
	d := leader.New(leader.Options{Place: c.place, Log: quiet, Notify: func(context.Context, lease.Notice) error { return nil }})
	targets := must(sites.Open(filepath.Join(c.dir, "targets.yaml"), quiet, clock.RealClock{}))
	done, cancel := context.WithCancel(c.t.Context())
	cancel()
	targets.Follow(done, d.SetBudgets)
	api := must(server.New(server.Options{
		Targets: targets, Elector: d, Log: quiet,
		Secrets: struct{ kubeclient.Client }{}, Objects: struct{ kubeclient.Client }{}, Workflows: struct{ server.Signaller }{},
		Tokens: must(tokenstore.Open(filepath.Join(c.dir, "tokens.yaml"), "", quiet, clock.RealClock{})),
	}))
	check(api.Watch(c.t.Context(), &informer{proxies: c.proxies}))
	c.api.Store(&apiProcess{api, d, leasetest.Run(c.t, d)})
}

func (c *cluster) stopAPI() { c.api.Swap(nil).stop() }

// engine returns nil while the API is stopped.
func (c *cluster) engine() *lease.Engine {
	api := c.api.Load()
	if api == nil {
		return nil
	}
	e, _ := api.elector.Engine()
	return e
}

func (c *cluster) intN(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

func (c *cluster) between(least, most time.Duration) time.Duration {
	return least + time.Duration(c.intN(int(most-least)))
}

// fault is the state of a link.
type fault int32

const (
	healthy fault = iota
	// refusing fails each call at once, and silent lets it time out.
	refusing
	silent
	// losingReplies delivers each call, and loses a third of the responses.
	losingReplies
	// losingHeartbeats delivers every other kind of call.
	losingHeartbeats
	faults
)

// gateway is a broker with its link to the API.
type gateway struct {
	*slots.Broker
	cluster *cluster
	fault   atomic.Int32
	// heard is whether a heartbeat has been answered over a healthy link since the last fault began.
	heard atomic.Bool
	stop  func()
}

// inContact reports whether the gateway's grace period is far from its end. A healthy link alone does not show that,
// because a heartbeat that was sent during a fault must first time out.
func (g *gateway) inContact() bool { return fault(g.fault.Load()) == healthy && g.heard.Load() }

// startGateway starts a broker. One with the port of a stopped broker is its successor.
func (c *cluster) startGateway(port int) *gateway {
	g := &gateway{cluster: c}
	g.Broker = must(slots.New(slots.Options{
		APIURL: "http://api", Transport: g, Wait: 10 * time.Second, TTL: leaseTTL, Grace: grace, Clock: clock.RealClock{},
		Waiting: prometheus.NewGauge(prometheus.GaugeOpts{Name: "waiting"}), Log: quiet,
	}))
	g.stop = g.Start(c.t.Context(), &net.TCPAddr{Port: port})
	return g
}

// RoundTrip calls the API's handler, after a few milliseconds.
func (g *gateway) RoundTrip(r *http.Request) (*http.Response, error) {
	c, f := g.cluster, fault(g.fault.Load())
	time.Sleep(c.between(time.Millisecond, 3*time.Millisecond))
	api := c.api.Load()
	switch {
	case f == silent:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case api == nil, f == refusing, f == losingHeartbeats && r.URL.Path == reservation.PathHeartbeat:
		return nil, errors.New("connection refused")
	}
	response := httptest.NewRecorder()
	api.ServeHTTP(response, r.Clone(r.Context()))
	if f = fault(g.fault.Load()); f == refusing || f == silent || f == losingReplies && c.intN(3) == 0 {
		return nil, errors.New("connection reset")
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}

	if f == healthy && r.URL.Path == reservation.PathHeartbeat {
		g.heard.Store(true)
	}

	return response.Result(), nil
}

// informer delivers a fixed number of Ready proxies to the API.
type informer struct {
	cache.Informer
	proxies int
}

func (i *informer) GetInformer(context.Context, kubeclient.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return i, nil
}

func (i *informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	for n := range i.proxies {
		name := fmt.Sprintf("p%03d", n)
		h.OnAdd(&crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)},
			Spec:       crawl.ProxySpec{Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: name, Port: 3128}, MaxLeases: maxLeases},
			Status: crawl.ProxyStatus{Phase: crawl.PhaseReady, IP: name, Port: 3128, Conditions: []metav1.Condition{
				{Type: crawl.ConditionReady, Status: metav1.ConditionTrue}, {Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue},
			}},
		}, true)
	}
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
