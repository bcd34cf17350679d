package app

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/sites"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/status/timeline"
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
	shutdown    shutdownSettings
	// local, if set, serves the API without TLS to this machine, in addition to address.
	local net.Listener
	// accessLog is the path of the access log, or "".
	accessLog       string
	importNamespace string
	// tokensGiven reports whether --tokens was set. It is nil if the command has no such flag.
	tokensGiven func() bool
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
	f.StringVar(&s.tokensFile, "tokens", "", "`file` of accepted bearer tokens; without it or $DISCOVERY_TOKEN, anyone may lease, and other routes and the console are closed")
	s.tokensGiven = func() bool { return f.Changed("tokens") }
	addAccessLogFlag(f, &s.accessLog)
	addImportFlag(f, &s.importNamespace)
	s.tls.addFlags(f)
	s.leases.addFlags(f)
	s.shutdown.addFlags(f)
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

func (s *apiSettings) scheme() string {
	if s.tls.certFile != "" {
		return "https"
	}
	return "http"
}

func (r *runner) addAPI(context.Context) error {
	targets, err := r.openTargets()
	if err != nil {
		return err
	}

	access, err := traffic.OpenAccessLog(r.api.accessLog, r.log)
	if err != nil {
		return err
	}

	previews, err := r.previewSources()
	if err != nil {
		return err
	}

	sessions, err := r.openSessions()
	if err != nil {
		return err
	}

	recorder := &timeline.Recorder{Store: r.timelineStore(), Now: time.Now, Log: r.log}
	served := r.servedAddons(previews, recorder.Record)

	api, d, err := r.newAPI(sessions, server.Options{
		Secrets: r.mgr.GetClient(), Addons: served, Activity: r.timelineStore(), Targets: targets, Metrics: r.metrics,
		Pools: r.servedPools(r.api.importNamespace), AccessLog: access, HandOverTimeout: r.api.shutdown.delay,
		Components: r.components(), TestNotifications: r.testNotifications, RecordActivity: recorder.Record, ProbeUsage: r.probeUsage,
		OwnTokenFile: r.ownTokenFile(), Providers: r.providerManager(), Receivers: r.receivers(),
		Settings: r.store, GeneratedTokens: types.NamespacedName{Namespace: r.addons.system, Name: r.stored.generatedTokens},
		Findings: shared(findingsMaxAge, r.findings()), Certificates: shared(certificatesMaxAge, r.certificates),
		GatewayURL: r.gatewayURL, SeparateGateway: r.separateGateway, TemporalUI: r.temporalUI(), Identity: r.identity,
	})
	if err != nil {
		return err
	}

	serving := []anyReplica{closingAfter(r.serveAPI(api, sessions), access), r.watchProxies(api, d), r.notifyDirectly(api)}
	for _, loop := range []func(context.Context){d.Run, api.RevokeLeases, api.MaintainUsage, api.ProbeFollowed, recorder.Run} {
		serving = append(serving, func(ctx context.Context) error {
			loop(ctx)
			return nil
		})
	}

	// An API without tokens has no console.
	if api.HasTokens() {
		serving = append(serving, func(ctx context.Context) error { return sessions.Run(ctx, r.log) })
	}

	if r.manager.managesProxies() {
		serving = append(serving, r.servePools(api), r.followLostNamespaces(api))
	}
	if targets != nil {
		// The first engine must start with the budgets. Without them, it would delete their journaled usage.
		once, cancel := context.WithCancel(context.Background())
		cancel()
		targets.Follow(once, d.SetBudgets)
		serving = append(serving, func(ctx context.Context) error {
			targets.Follow(ctx, d.SetBudgets)
			return nil
		})
	}
	if r.manager.managesAddons() {
		serving = append(serving, r.cacheAddons, r.reportCommits(d), r.refreshProposals(d, previews, served.Inspector))
	}
	for _, runnable := range serving {
		if err := r.mgr.Add(runnable); err != nil {
			return fmt.Errorf("add the HTTP API: %w", err)
		}
	}
	return nil
}

// newAPI fills in the options that do not depend on the controller-runtime manager. It creates the API and the
// elector, which runs the lease engine on the lease store.
func (r *runner) newAPI(sessions *tokenstore.SessionKeeper, o server.Options) (api *server.API, d *leader.Elector, err error) {
	if err := r.api.check(); err != nil {
		return nil, nil, err
	}
	store, err := r.api.leases.openStore(r.log)
	if err != nil {
		return nil, nil, err
	}

	o.Tokens, err = r.openTokens(sessions)
	if err != nil {
		return nil, nil, err
	}
	o.Elector = leader.New(leader.Options{
		Place: store,
		Engine: lease.Options{
			Ban: r.api.cooldown, SessionIdle: r.api.sessionIdle, LostNamespaces: r.watches.Lost,
			CooldownStarted: func(target string, cause lease.Cause) { api.CountCooldown(target, cause) },
		},
		Notify: func(ctx context.Context, n lease.Notice) error { return api.Notify(ctx, n) },
		Log:    r.log,
	})
	o.Objects, o.Workflows, o.Log, o.MaxLeaseTTL = r.live, &starter.Signaller{Temporal: r.temporal}, r.log, r.api.maxLeaseTTL
	api, err = server.New(o)

	return api, o.Elector, err
}

// openTargets returns nil if there is no targets file.
func (r *runner) openTargets() (*sites.Store, error) {
	if r.api.targetsFile == "" {
		return nil, nil
	}
	return sites.Open(r.api.targetsFile, r.log, clock.RealClock{})
}

func (r *runner) serveAPI(api *server.API, sessions *tokenstore.SessionKeeper) anyReplica {
	return func(ctx context.Context) error {
		secure, err := r.apiTLS()
		if err != nil {
			return err
		}

		traced := traceHandler(api)

		handler, err := r.withConsole(traced)
		if err != nil {
			return err
		}

		// The console reads Kubernetes itself, so it needs a signed-in user. Without tokens, the API refuses its pages.
		if api.HasTokens() {
			sessions.AwaitKey(ctx)
		} else {
			handler = traced
		}

		return r.listen(ctx, api, handler, secure)
	}
}

// listen serves handler on the API's address until ctx is canceled. secure is nil for plain HTTP.
func (r *runner) listen(ctx context.Context, api *server.API, handler http.Handler, secure *tls.Config) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", r.api.address)
	if err != nil {
		return fmt.Errorf("serve the HTTP API (--http-address): %w", err)
	}
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	api.SetPeerName(r.api.tls.peerName)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return server.Serve(ctx, l, handler, r.log, r.api.shutdown.draining) })
	if r.api.local != nil {
		group.Go(func() error { return server.Serve(ctx, r.api.local, handler, r.log, nil) })
	}
	return group.Wait()
}

// watchProxies feeds the cached Proxies to the API.
func (r *runner) watchProxies(api *server.API, d *leader.Elector) anyReplica {
	return func(ctx context.Context) error {
		err := api.Watch(ctx, r.mgr.GetCache())
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case r.api.onReady == nil:
			return nil
		}
		select {
		case <-ctx.Done():
		case <-d.Opened():
			r.api.onReady()
		}
		return nil
	}
}

func (r *runner) followLostNamespaces(api *server.API) anyReplica {
	return func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-r.watches.Changed():
				api.SetLostNamespaces(r.watches.Lost())
			}
		}
	}
}
