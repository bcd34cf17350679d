package app

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/api/lease/desk"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/pkg/accesslog"
	"example.com/fairlead/internal/pkg/telemetry"
	"example.com/fairlead/starter"
)

// apiSettings configure the HTTP API.
type apiSettings struct {
	address     string
	tokensFile  string
	targetsFile string
	maxLeaseTTL time.Duration
	cooldown    time.Duration
	sessionIdle time.Duration
	leases      leaseSettings
	tls         tlsSettings
	// accessLog is the path of the access log, or "".
	accessLog       string
	importNamespace string
	// onReady, if set, is called once the API can grant leases.
	onReady func()
}

func defaultAPISettings() apiSettings {
	return apiSettings{
		address: "127.0.0.1:8090", maxLeaseTTL: server.DefaultMaxLeaseTTL,
		cooldown: lease.DefaultBan, sessionIdle: lease.DefaultSessionIdle,
	}
}

func (s *apiSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.address, "http-address", s.address, "`host:port` to listen on")
	f.StringVar(&s.tokensFile, "tokens", "", "`file` of accepted bearer tokens; without it or $DISCOVERY_TOKEN, authentication is disabled")
	addAccessLogFlag(f, &s.accessLog)
	addImportFlag(f, &s.importNamespace)
	s.tls.addFlags(f)
	s.leases.addFlags(f)
	s.addLeasePolicyFlags(f)
}

// addLeasePolicyFlags registers the flags shared by the api and dev commands.
func (s *apiSettings) addLeasePolicyFlags(f *pflag.FlagSet) {
	f.StringVar(&s.targetsFile, "targets", "", "`file` of per-target rate limits and ban rules; reloaded when it changes")
	f.DurationVar(&s.maxLeaseTTL, "max-lease-ttl", s.maxLeaseTTL, "maximum `duration` of a lease")
	f.DurationVar(&s.cooldown, "cooldown", s.cooldown, "`duration` for which a proxy is not leased for a target that banned it; doubles with each consecutive ban")
	f.DurationVar(&s.sessionIdle, "session-idle", s.sessionIdle, "`duration` for which an idle session stays bound to its proxy")
}

func (s *apiSettings) check() error {
	for _, d := range []struct {
		flag  string
		value time.Duration
	}{{"max-lease-ttl", s.maxLeaseTTL}, {"cooldown", s.cooldown}, {"session-idle", s.sessionIdle}} {
		if d.value < time.Second {
			return fmt.Errorf("--%s is %s: must be at least 1s", d.flag, d.value)
		}
	}
	return nil
}

func (p *runner) addAPI(context.Context) error {
	targets, err := p.openTargets()
	if err != nil {
		return err
	}
	access, err := accesslog.Open(p.api.accessLog, p.log)
	if err != nil {
		return err
	}
	api, d, err := p.newAPI(server.Options{
		Secrets: p.mgr.GetClient(), Addons: p.servedAddons(), Activity: p.timelineStore(), Targets: targets, Metrics: p.metrics,
		Pools: p.servedPools(p.api.importNamespace), AccessLog: access,
	})
	if err != nil {
		return err
	}
	runDesk := func(ctx context.Context) error {
		d.Run(ctx)
		return nil
	}
	serving := []anyReplica{runDesk, closingAfter(p.serveAPI(api), access), p.watchProxies(api, d)}
	if p.manager.managesProxies() {
		serving = append(serving, p.servePools(api))
	}
	if targets != nil {
		serving = append(serving, func(ctx context.Context) error {
			targets.Follow(ctx, d.SetBudgets)
			return nil
		})
	}
	if p.manager.managesAddons() {
		serving = append(serving, p.cacheAddons)
	}
	for _, runnable := range serving {
		if err := p.mgr.Add(runnable); err != nil {
			return fmt.Errorf("add the HTTP API: %w", err)
		}
	}
	return nil
}

// newAPI fills in the options that do not depend on the controller-runtime manager. It creates the API and the
// desk, which runs the lease engine on the lease store.
func (p *runner) newAPI(o server.Options) (api *server.API, d *desk.Desk, err error) {
	if err := p.api.check(); err != nil {
		return nil, nil, err
	}
	store, err := p.api.leases.openStore(p.log)
	if err != nil {
		return nil, nil, err
	}
	if o.Tokens, err = p.openTokens(); err != nil {
		return nil, nil, err
	}
	o.Desk = desk.New(desk.Options{
		Place:  store,
		Engine: lease.Options{Ban: p.api.cooldown, SessionIdle: p.api.sessionIdle},
		Notify: func(ctx context.Context, n lease.Notice) error { return api.Notify(ctx, n) },
		Log:    p.log,
	})
	o.Objects, o.Workflows, o.Log, o.MaxLeaseTTL = p.live, &starter.Signaller{Temporal: p.temporal}, p.log, p.api.maxLeaseTTL
	api, err = server.New(o)
	return api, o.Desk, err
}

// openTargets returns nil if there is no targets file.
func (p *runner) openTargets() (*server.Targets, error) {
	if p.api.targetsFile == "" {
		return nil, nil
	}
	return server.OpenTargets(p.api.targetsFile, p.log, clock.RealClock{})
}

func (p *runner) serveAPI(api *server.API) anyReplica {
	return func(ctx context.Context) error {
		secure, err := p.apiTLS()
		if err != nil {
			return err
		}
		handler, err := p.withConsole(telemetry.TraceHandler(api))
		if err != nil {
			return err
		}
		return p.listen(ctx, api, handler, secure)
	}
}

// listen serves handler on the API's address until ctx is canceled. secure is nil for plain HTTP.
func (p *runner) listen(ctx context.Context, api *server.API, handler http.Handler, secure *tls.Config) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", p.api.address)
	if err != nil {
		return fmt.Errorf("serve the HTTP API (--http-address): %w", err)
	}
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	api.SetPeerName(p.api.tls.peerName)
	return server.Serve(ctx, l, handler, p.log)
}

// watchProxies feeds the cached Proxies to the API.
func (p *runner) watchProxies(api *server.API, d *desk.Desk) anyReplica {
	return func(ctx context.Context) error {
		err := api.Watch(ctx, p.mgr.GetCache())
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case p.api.onReady == nil:
			return nil
		}
		select {
		case <-ctx.Done():
		case <-d.Opened():
			p.api.onReady()
		}
		return nil
	}
}
