package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/addonapi"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/internal/trafficapi"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/expiry"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/sites"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/temporalui"
)

// Defaults for Options.MaxLeaseTTL and Options.DefaultLeaseTTL.
const (
	DefaultMaxLeaseTTL = time.Hour
	DefaultLeaseTTL    = 5 * time.Minute
)

// Options configures the API.
type Options struct {
	// Elector provides the lease engine on the leader, and the leader's URL on other replicas. Required.
	Elector *leader.Elector
	// Secrets reads proxy credentials when a response needs them. Required.
	Secrets client.Reader
	// Objects writes replacement and probe requests to Proxies. Required.
	Objects Objects
	// Workflows signals a proxy's workflow about changes to its leases. Required.
	Workflows Signaller
	// Addons enables the add-on routes. It may be nil.
	Addons *Addons
	// Activity supplies the stored part of the activity timeline. It may be nil.
	Activity ActivityStore
	// Pools enables the pool routes. It may be nil.
	Pools *Pools
	// AccessLog, if set, gets a line for each grant, renewal, release and report of a lease.
	AccessLog *traffic.AccessLog
	// Tokens authenticates and authorizes requests. If it is nil, anyone may lease, and all other routes are closed.
	Tokens *tokenstore.Store
	// Targets supplies the ban rules that gateways apply. It may be nil.
	Targets *sites.Store
	// Log is required.
	Log *slog.Logger
	// MaxLeaseTTL is the longest TTL that a client may request.
	MaxLeaseTTL time.Duration
	// DefaultLeaseTTL applies to requests without a TTL. It must not exceed MaxLeaseTTL.
	DefaultLeaseTTL time.Duration
	// HandOverTimeout is how long a request that no leader has processed waits for the next leader. With 0, it fails
	// at once. Requests also wait for Watch, so do not combine it with WithoutKubernetes.
	HandOverTimeout time.Duration
	// Clock defaults to the real clock.
	Clock clock.PassiveClock
	// Metrics is the registry that the API registers its metrics with and serves. It defaults to a new
	// registry.
	Metrics *prometheus.Registry

	// The remaining fields connect the API to the other components.

	// RecordActivity adds a change to the timeline, such as a freeze or a cooldown. It must not block, and may be nil.
	RecordActivity func(api.Activity)
	// Components reports the state of the other components. It may be nil.
	Components func(context.Context) []api.Component
	// TestNotifications sends a test notification to each receiver in a caller's name. It may be nil.
	TestNotifications func(ctx context.Context, who string) ([]api.NotificationTest, error)
	// Findings judges the Kubernetes objects and the notification receivers. The result is shared. It may be nil.
	Findings func(context.Context) attention.Observation
	// Certificates returns the certificates that this process can read. It may be nil.
	Certificates func(context.Context) []expiry.Certificate
	// SeparateGateway describes a gateway in another process, if it has a URL.
	SeparateGateway api.Gateway
	// GatewayURL returns the proxy URL for a client that has reached the API at host, or "". It may be nil.
	GatewayURL func(host string) string
	// ProbeUsage returns the bytes of health probes in the last days, by day and pool. It may be nil.
	ProbeUsage func(context.Context) ([]api.UsageRow, error)
	// OwnTokenFile holds the token of the other components, if they run in this process. Only then does the API change
	// the tokens and targets files, which otherwise belong to the chart and may have a copy in each replica.
	OwnTokenFile string
	// Settings, if set, holds the tokens and site entries that the API adds to those of the chart's files.
	Settings *settingstore.Store
	// GeneratedTokens names the Secret in which the chart has generated a token for each scope, if it has.
	GeneratedTokens types.NamespacedName
	// Providers and Receivers manage the providers and the receivers of notifications. They may be nil.
	Providers Providers
	Receivers settingstore.Collection[api.ReceiverSpec, api.Receiver, api.AddedReceiver]
	// Identity returns the cluster's name and the URL of its console, for other clusters. Either may be "", and it may be nil.
	Identity func(context.Context) (name, consoleURL string)
	// TemporalUI links workflows. Its zero value links none.
	TemporalUI temporalui.UI
}

func (o Options) withDefaults() Options {
	if o.MaxLeaseTTL == 0 {
		o.MaxLeaseTTL = DefaultMaxLeaseTTL
	}
	if o.DefaultLeaseTTL == 0 {
		o.DefaultLeaseTTL = min(DefaultLeaseTTL, o.MaxLeaseTTL)
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	if o.Metrics == nil {
		o.Metrics = prometheus.NewRegistry()
	}
	return o
}

type server struct {
	Options

	fleet        *fleet
	skipped      *skippedProxies
	authFailures *authFailures
	forward      forwarder
	metrics      metrics

	probeRequests probeRequests
	revocation    revocation

	onsets              attention.Onsets
	gatewayCertificates expiry.Reports

	addons  *addonapi.Routes
	traffic *trafficapi.Traffic
	usage   *trafficapi.Usage
	pace    *paceRoutes
}

// API is the HTTP handler for all API routes.
type API struct {
	*chi.Mux
	server *server
}

// New returns the API. It has no proxies until Watch is called.
func New(o Options) (*API, error) {
	if o.Elector == nil || o.Secrets == nil || o.Objects == nil || o.Workflows == nil || o.Log == nil {
		return nil, errors.New("the API needs an Elector, a Secrets reader, Objects, Workflows and a Log")
	}
	o = o.withDefaults()
	if o.DefaultLeaseTTL > o.MaxLeaseTTL {
		return nil, errors.New("the default lease TTL exceeds the maximum")
	}
	s := &server{Options: o, fleet: newFleet(o.Elector), skipped: &skippedProxies{clock: o.Clock}, authFailures: newAuthFailures(o.Clock), metrics: newMetrics()}
	s.forward, s.fleet.describe = s.newForwarder(), s.candidate
	o.Tokens.Attach(o.Settings)
	o.Targets.Attach(o.Settings)
	s.addons = s.addonRoutes()
	s.usage = &trafficapi.Usage{Fleet: s.fleet, TokenLimits: o.Tokens.ByteLimits, Record: s.record, Clock: o.Clock, Log: o.Log}
	s.pace = newPaceRoutes(o.Clock, o.Targets.RulesOf)
	s.traffic = &trafficapi.Traffic{Findings: s.pace.Findings, Fleet: s.fleet, Usage: s.usage, SiteLimits: o.Targets.LimitsOf, SiteEntry: o.Targets.EntryOf, Access: o.Tokens.AccessOf, Clock: o.Clock}
	s.traffic.ProbeFailing = s.probeFailing
	if err := s.registerMetrics(); err != nil {
		return nil, err
	}
	o.Tokens.WarnIfOpen(o.Log)

	if o.Tokens == nil {
		o.Log.Warn("the API serves only leasing; the console, add-ons, pools and the configuration need --tokens")
	}

	return &API{s.routes(), s}, nil
}

// Watch keeps the API up to date with the Proxies in the given informer cache. It returns once the initial list is
// processed.
func (a *API) Watch(ctx context.Context, proxies Informers) error {
	if err := a.server.fleet.watch(ctx, proxies); err != nil {
		return fmt.Errorf("watch the Proxies: %w", err)
	}
	return nil
}

// Mount adds the caller's routes behind the API's authentication.
func (a *API) Mount(routes func(chi.Router)) {
	a.Group(func(r chi.Router) {
		r.Use(a.server.limitWithoutTokens, a.server.authenticate)
		routes(r)
	})
}

func (s *server) routes() *chi.Mux {
	r := chi.NewRouter()
	r.Use(httpapi.Identify, s.logRequests, s.recoverPanics, httpapi.CheckQuery, limitBody, middleware.GetHead)
	r.NotFound(s.notFound)
	r.MethodNotAllowed(httpapi.MethodNotAllowed(r))

	r.Get("/healthz", func(w http.ResponseWriter, _ *http.Request) { httpapi.Respond(w, http.StatusOK, status{"ok"}) })
	r.Get("/readyz", s.readyz)
	r.Get("/openapi.yaml", openAPI)
	r.Post("/v1/webhooks/{host}", s.serve(s.addons.Webhooks()))
	r.Group(func(r chi.Router) {
		r.Use(s.limitWithoutTokens, s.authenticate, s.warnIfStalled)
		r.Method(http.MethodGet, "/metrics", s.metricsHandler())
		r.Get("/v1/proxies", s.onLeader(s.listProxies))
		r.Get("/v1/proxies/{namespace}/{name}", s.onLeader(s.getProxy))
		r.Post("/v1/proxies/{namespace}/{name}/replace", s.replace)
		r.Post("/v1/proxies/{namespace}/{name}/cooldowns", s.onLeader(s.startCooldown))
		r.Delete("/v1/proxies/{namespace}/{name}/cooldowns", s.onLeader(s.clearCooldowns))
		r.Delete("/v1/cooldowns", s.onLeader(s.clearTarget))
		r.Get("/v1/bans", s.serveOnLeader(exportBans))
		r.Put("/v1/bans", s.serveOnLeader(s.importBans))
		r.Get("/v1/leases", s.onLeader(s.listLeases))
		r.Post("/v1/leases", s.onLeader(s.acquire))
		r.Delete("/v1/leases/{id}", s.onLeader(s.loggingRelease(s.release)))
		r.Post("/v1/leases/{id}/renew", s.onLeader(s.loggingRenewal(s.renew)))
		r.Post("/v1/leases/{id}/expire", s.onLeader(s.loggingRelease(s.expire)))
		r.Post("/v1/leases/{id}/report", s.onLeader(s.report))
		r.Get("/v1/whoami", whoami)
		r.Get("/v1/activity", s.listActivity)
		s.healthRoutes(r)
		s.configurationRoutes(r)
		s.addons.Register(r, s.serve)
		s.gatewayRoutes(r)
		s.traffic.Register(r, s.serveOnLeader)
		s.poolRoutes().Register(r, s.serve)
	})
	return r
}

type status struct {
	Status string `json:"status"`
}

// readyz serves the readiness probe. A 503 response includes the reason.
func (s *server) readyz(w http.ResponseWriter, r *http.Request) {
	if err := s.ready(); err != nil {
		httpapi.RespondError(w, r, http.StatusServiceUnavailable, "not_ready", err.Error())
		return
	}
	httpapi.Respond(w, http.StatusOK, status{"ready"})
}

// ready returns nil if this replica can serve requests, directly or by forwarding them to the leader.
func (s *server) ready() error {
	if !s.fleet.hasSynced() {
		return errors.New("the object cache has not synced yet")
	}
	_, err := s.Elector.Engine()

	var notLeading *leader.NotLeadingError
	switch {
	case errors.As(err, &notLeading) && notLeading.URL != "":
		return nil
	case errors.As(err, &notLeading):
		return notLeading
	case err != nil:
		return fmt.Errorf("lease store unavailable: %s", publicMessage(err))
	}
	return nil
}

// publicMessage returns the part of err that is safe to show without authentication. /readyz needs no token,
// and most errors contain paths or addresses.
func publicMessage(err error) string {
	var public interface{ Public() string }
	if errors.As(err, &public) {
		return public.Public()
	}
	return "see the API log"
}
