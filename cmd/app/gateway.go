package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/utils/clock"

	"example.com/fairlead/api/server"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	flagGatewayAddress = "gateway-address"
	defaultGatewayPort = ":8091"
	defaultGatewayTTL  = 12 * time.Second
)

// gatewaySettings are shared by `fairlead gateway` and `fairlead dev`.
type gatewaySettings struct {
	address string
	// waitGiven reports whether --gateway-wait is set, in which case it caps every wait.
	waitGiven func() bool
	// accessLog is the path of the access log, or "".
	accessLog string
	files     gatewayFiles
	options   gateway.Options
	// listener, if set, already listens on address.
	listener net.Listener
}

// Gateway is the gateway as a process of its own. It needs neither Kubernetes nor Temporal.
type Gateway struct {
	gatewaySettings
	serving managerSettings
}

// NewGateway returns the gateway component and registers its flags on f.
func NewGateway(f *pflag.FlagSet) *Gateway {
	g := &Gateway{}
	g.addFlags(f)
	g.serving.addServingFlags(f)
	f.StringVar(&g.options.APIURL, "api-url", cmp.Or(os.Getenv(cli.EnvURL), cli.DefaultURL), "`URL` of the HTTP API; also $"+cli.EnvURL)
	f.DurationVar(&g.options.LeaseTTL, "gateway-lease-ttl", defaultGatewayTTL, "`time` beyond --gateway-grace for which a crashed gateway holds capacity; at most the API's --max-lease-ttl")
	f.DurationVar(&g.options.ShutdownDelay, "shutdown-delay", 0, "`time` after SIGTERM for which idle connections may send a last request; set it if another replica takes over")
	g.options.ShutdownGrace = 20 * time.Second
	return g
}

// Run serves until ctx is canceled.
func (g *Gateway) Run(ctx context.Context) error {
	if err := errors.Join(g.check(), g.serving.check()); err != nil {
		return err
	}
	registry, err := processMetrics()
	if err != nil {
		return err
	}
	proxy, l, err := g.open(ctx)
	defer g.options.AccessLog.Close()
	if err != nil {
		return err
	}
	slog.Info("gateway is listening", "address", l.Addr())
	health, metrics := http.NewServeMux(), http.NewServeMux()
	health.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(w, "ok") })
	health.Handle("GET /readyz", newGatewayReadiness(g.options))
	metrics.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return proxy.Serve(ctx, l) })
	group.Go(func() error { proxy.WarnOfExpiry(ctx); return nil })
	group.Go(func() error { return serveIfSet(ctx, g.serving.healthAddress, health) })
	group.Go(func() error { return serveIfSet(ctx, g.serving.metricsAddress, metrics) })
	return group.Wait()
}

// GatewayAddress returns the address that the gateway listens on. It is valid once Environment.OnReady has been
// called.
func (c *Combined) GatewayAddress() string { return c.gateway.address }

// GatewayCA returns the path of the CA certificate that clients must trust when they use the "intercept"
// option.
func (c *Combined) GatewayCA() string { return c.gateway.files.caCert }

// withGateway runs the gateway and the rest of Fairlead concurrently. The `components` function runs the rest,
// including the API. At shutdown the gateway stops first, because it calls the API to release its leases.
func (c *Combined) withGateway(ctx context.Context, env Environment, apiReady <-chan struct{}, components func(context.Context) error) error {
	g := &c.gateway
	g.options.APIURL, g.options.ShutdownGrace = env.APIURL, time.Second
	g.options.PlainOnLoopback = true
	g.options.LeaseTTL = min(defaultGatewayTTL, c.settings.api.maxLeaseTTL.Truncate(time.Second))
	if err := g.files.defaultCA(env.StateDir); err != nil {
		return err
	}
	// A free port is used if the gateway's default port is in use, or if the API is going to listen on it.
	const freePort = "127.0.0.1:0"
	var fallback []string
	if env.AnyGatewayPort && !c.flags.Changed(flagGatewayAddress) {
		fallback = []string{freePort}
		if strings.HasSuffix(env.HTTPAddress, defaultGatewayPort) {
			g.address = freePort
		}
	}
	proxy, l, err := g.open(ctx, fallback...)
	defer g.options.AccessLog.Close()
	if err != nil {
		return err
	}
	g.address = l.Addr().String()
	*c.settings.checkedGateway, *c.settings.gatewayOptions = g.address, g.options
	ctx, stopGateway := context.WithCancel(ctx)
	componentsCtx, stopComponents := context.WithCancel(context.WithoutCancel(ctx))
	var group errgroup.Group
	group.Go(func() error {
		defer stopComponents()
		awaitAPI(ctx, apiReady)
		return proxy.Serve(ctx, l)
	})
	group.Go(func() error { proxy.WarnOfExpiry(ctx); return nil })
	group.Go(func() error { defer stopGateway(); return components(componentsCtx) })
	return group.Wait()
}

func (s *gatewaySettings) addFlags(f *pflag.FlagSet) {
	o := &s.options
	s.files.addFlags(f)
	f.StringVar(&s.address, flagGatewayAddress, "127.0.0.1"+defaultGatewayPort, "`host:port` of the gateway, the forward proxy that crawlers use")
	f.DurationVar(&o.Wait, "gateway-wait", 10*time.Second, "`time` that a request waits if no proxy can serve it; one that can be served waits for 2m, unless this flag is set")
	s.waitGiven = func() bool { return f.Changed("gateway-wait") }
	f.DurationVar(&o.IdleTimeout, "gateway-idle-timeout", 90*time.Second, "`time` without traffic after which the gateway closes a connection or tunnel")
	f.DurationVar(&o.Grace, "gateway-grace", 2*time.Minute, "`time` for which the gateway continues to serve while the API is unavailable")
	f.IntVar(&o.MaxConnections, "gateway-max-connections", 10000, "maximum `number` of client connections to the gateway")
	f.BoolVar(&o.Statistics, "gateway-statistics", true, "send traffic counts to the API, for charts, usage totals and byte limits")
	addAccessLogFlag(f, &s.accessLog)
}

func (s *gatewaySettings) check() error {
	_, _, err := net.SplitHostPort(s.address)
	switch o := s.options; {
	case err != nil:
		return fmt.Errorf("--%s: %w", flagGatewayAddress, err)
	case o.Wait < time.Second || o.IdleTimeout < time.Second:
		return errors.New("--gateway-wait and --gateway-idle-timeout must be at least 1s")
	case o.MaxConnections < 1:
		return errors.New("--gateway-max-connections must be at least 1")
	case o.Grace < 0 || o.Grace > shares.MaxGrace:
		return fmt.Errorf("--gateway-grace must be between 0s and %s", shares.MaxGrace)
	case o.LeaseTTL < 0:
		return errors.New("--gateway-lease-ttl must not be negative")
	}
	return s.files.load(&s.options)
}

// open creates the gateway and listens on its address or, if that fails, on the first fallback address that is
// free. The caller must close s.options.AccessLog, even if open returns an error.
func (s *gatewaySettings) open(ctx context.Context, fallback ...string) (*gateway.Gateway, net.Listener, error) {
	registry, err := processMetrics()
	if err != nil {
		return nil, nil, err
	}
	s.options.Clock, s.options.Log, s.options.Metrics = clock.RealClock{}, slog.Default(), registry
	s.options.TurnWait = s.turnWait()
	s.options.LeaseTTL = cmp.Or(s.options.LeaseTTL, defaultGatewayTTL)
	if err := s.files.load(&s.options); err != nil {
		return nil, nil, err
	}

	s.options.AccessLog, err = traffic.OpenAccessLog(s.accessLog, s.options.Log)
	if err != nil {
		return nil, nil, err
	}
	if s.listener == nil {
		if err := s.listen(ctx, fallback...); err != nil {
			return nil, nil, err
		}
	}
	s.listenOnLoopback(ctx)
	proxy, err := gateway.New(s.options)
	return proxy, s.listener, err
}

// turnWait returns how long a request that can be served waits.
func (s *gatewaySettings) turnWait() time.Duration {
	if s.waitGiven() {
		return s.options.Wait
	}

	return slots.MaxTurnWait
}

func (s *gatewaySettings) listen(ctx context.Context, fallback ...string) (err error) {
	for _, address := range append([]string{s.address}, fallback...) {
		// Disable TCP keep-alive, which costs four system calls per connection. The gateway's idle timeouts
		// already close dead connections.
		if s.listener, err = (&net.ListenConfig{KeepAlive: -1}).Listen(ctx, "tcp", address); err == nil {
			return nil
		}
	}
	return fmt.Errorf("serve the gateway (--%s): %w", flagGatewayAddress, err)
}

func serveIfSet(ctx context.Context, address string, handler http.Handler) error {
	if address == "" {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}

	return server.Serve(ctx, l, handler, slog.New(slog.DiscardHandler), nil)
}
