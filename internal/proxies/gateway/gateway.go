package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/proxies/tunnel"
)

const (
	// headerTimeout limits a client's handshakes and the head of each request.
	headerTimeout = 10 * time.Second
	acceptPause   = 50 * time.Millisecond
)

// defaultHedgeAfter is the default of Options.HedgeAfter.
const defaultHedgeAfter = 3 * time.Second

// Options configure a Gateway.
type Options struct {
	APIURL string
	// APITransport and Dial, if set, replace the network to the API and to the proxies.
	APITransport http.RoundTripper
	Dial         func(ctx context.Context, network, address string) (net.Conn, error)
	// Wait is how long a request waits while nothing can serve it. TurnWait, if it is longer, applies to one that can
	// still be served.
	Wait, TurnWait time.Duration
	// IdleTimeout closes connections, requests and tunnels that transfer nothing.
	IdleTimeout time.Duration
	// HedgeAfter is how long an attempt may take before the gateway also tries another proxy. It is capped at a
	// third of IdleTimeout.
	HedgeAfter time.Duration
	// LeaseTTL is how long the leases of a crashed gateway hold capacity.
	LeaseTTL time.Duration
	// Grace is how long the gateway serves without the API. It adds to LeaseTTL.
	Grace time.Duration
	// ShutdownDelay is how long an idle connection may still begin a last request during shutdown. If it is set, tunnels
	// that outlast ShutdownGrace also get time to end between two requests.
	ShutdownDelay time.Duration
	// ShutdownGrace is how long requests and tunnels may continue during shutdown.
	ShutdownGrace  time.Duration
	MaxConnections int
	// TLS, if set, is required of all clients, except as PlainOnLoopback allows.
	TLS *tls.Config
	// PlainOnLoopback makes TLS optional for the clients that connect over loopback.
	PlainOnLoopback bool
	// Loopback, if set, is a second listener. Serve closes it.
	Loopback net.Listener
	// Authority, if set, enables the interception of HTTPS. It issues the certificates that the gateway presents
	// in place of the targets' own.
	Authority *Authority
	// TargetRoots holds the CAs that verify the targets' certificates. Nil uses the system's roots.
	TargetRoots *x509.CertPool
	// Networks holds the logins, by source address, for clients that send no credentials.
	Networks Networks
	// CurrentTargetRoots and CurrentNetworks, if set, take the place of those two fields, for files that can change.
	CurrentTargetRoots func() *x509.CertPool
	CurrentNetworks    func() Networks
	// Statistics sends traffic counts to the API.
	Statistics bool
	// AccessLog, if set, gets a line for each tunnel and for each attempt to send a request through a proxy.
	AccessLog *traffic.AccessLog
	// Clock measures the age of leases, the idle time of tunnels and the durations that proxies are compared by.
	Clock   clock.PassiveClock
	Metrics prometheus.Registerer
	Log     *slog.Logger
}

// Gateway serves proxy requests.
type Gateway struct {
	options Options
	slots   *slots.Broker
	pool    *upstream.Pool
	metrics *metrics
	// meter is nil without statistics.
	meter      *traffic.Meter
	goroutines *tunnel.GoroutinePool
	slow       slowHosts
	redirects  redirects
	pacing     pacers
	holding    holding
	signIns    signIns
	runs       runs

	draining atomic.Bool
	mu       sync.Mutex
	peers    map[*peer]struct{}
	serving  sync.WaitGroup
}

// New returns a Gateway. It does not contact the API.
func New(o Options) (*Gateway, error) {
	m, err := newMetrics(o.Metrics)
	if err != nil {
		return nil, fmt.Errorf("register the gateway's metrics: %w", err)
	}
	var meter *traffic.Meter
	if o.Statistics {
		meter = &traffic.Meter{}
	}
	o.TurnWait = max(o.TurnWait, o.Wait)
	pacer := pacing.NewPacer(false)
	broker, err := slots.New(slots.Options{
		APIURL: o.APIURL, Wait: o.Wait, TTL: o.LeaseTTL, Grace: o.Grace, Clock: o.Clock, Waiting: m.waiting, Traffic: meter, Certificates: o.Certificates, Log: o.Log,
		Transport: o.APITransport, TurnWait: o.TurnWait, Forget: pacer.Forget, RulesChanged: m.responses.SetSites,
	})
	if err != nil {
		return nil, err
	}
	pool := upstream.NewPool(upstream.Options{IdleTimeout: o.IdleTimeout, TargetRoots: o.TargetRoots, CurrentTargetRoots: o.CurrentTargetRoots, Dial: o.Dial})
	o.HedgeAfter = min(cmp.Or(o.HedgeAfter, defaultHedgeAfter), o.IdleTimeout/3)
	g := &Gateway{options: o, slots: broker, pool: pool, metrics: m, meter: meter, goroutines: tunnel.NewGoroutinePool(), peers: map[*peer]struct{}{}}
	g.pacing.own = pacer
	g.pacing.broker = broker
	g.pacing.shared.Limit = maxSharedHosts
	g.holding.seed = maphash.MakeSeed()
	g.holding.sites.Limit = maxSites
	g.holding.clients.Limit = maxClients
	g.signIns.latest.Limit = maxSignIns
	g.runs.latest.Limit = maxRuns
	g.slow.slowest.Limit = maxSlowHosts
	g.redirects.pending.Limit = maxRedirects
	g.redirects.banPages.Limit = maxRedirects
	return g, nil
}

// Serve serves the TCP listener l until ctx is canceled, then drains connections and releases all
// leases. It closes l and may be called once.
func (g *Gateway) Serve(ctx context.Context, l net.Listener) error {
	defer g.slots.Start(ctx, l.Addr())()
	work, abort := context.WithCancel(context.WithoutCancel(ctx))
	var background sync.WaitGroup
	defer background.Wait()
	defer abort()
	background.Go(func() {
		g.pool.Run(work)
		g.closePeers(func(*peer) bool { return true })
	})
	background.Go(func() { g.pacing.publish(work) })
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()

	stopLoopback := g.serveLoopback(ctx, work)
	err := g.accept(ctx, work, l)
	_ = l.Close()
	stopLoopback()
	g.drain(abort)
	return err
}

// accept serves connections from l until ctx is canceled. Connections beyond MaxConnections wait in the
// kernel's accept queue.
func (g *Gateway) accept(ctx, work context.Context, l net.Listener) error {
	open := make(chan struct{}, g.options.MaxConnections)
	for {
		select {
		case open <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		conn, err := l.Accept()
		if tcp, ok := conn.(http1.Socket); ok {
			p := g.newPeer(tcp)
			g.goroutines.Go(&g.serving, func() {
				defer func() { <-open }()
				g.serve(work, p)
			})
			continue
		}
		switch <-open; {
		case ctx.Err() != nil:
			return nil
		case err == nil || errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept TCP connections on %s: %w", l.Addr(), err)
		}
		g.options.Log.Warn("cannot accept a connection", "error", err) // usually the limit on open files
		time.Sleep(acceptPause)
	}
}

func (g *Gateway) serve(ctx context.Context, p *peer) {
	g.metrics.connections.Inc()
	defer func() {
		if v := recover(); v != nil {
			g.options.Log.Error("panic while serving", "panic", v, "stack", string(debug.Stack()))
		}
		_ = p.tcp.Close()
		g.metrics.connections.Dec()
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.peers, p)
	}()
	p.serve(slots.WithCrawler(ctx, p.tcp.RemoteAddr()))
	p.close()
}

func (g *Gateway) closePeers(matches func(*peer) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range g.peers {
		switch {
		case !matches(p):
		case p.idle.Load():
			_ = p.tcp.Close()
		default:
			p.abort()
		}
	}
}
