package trafficapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/clock"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/traffic"
)

// Fleet describes the proxies and their pools. Proxies and pools are named namespace/name, and must not be modified.
type Fleet interface {
	// Get and ByKey return nil if the proxy does not exist.
	Get(uid string) *crawl.Proxy
	ByKey(proxy string) *crawl.Proxy
	PoolOf(proxy string) (pool string, known bool)
	PoolsMatching(attributes.Terms, access.Namespaces) []string
	// Unavailable returns why a proxy accepts no leases, or "" if it does.
	Unavailable(*crawl.Proxy) string
	// Address returns the host:port that gateways connect to.
	Address(*crawl.Proxy) string
}

// Traffic holds and serves the traffic that this replica has counted since it became the leader.
type Traffic struct {
	Fleet Fleet
	// Usage stores the totals of each batch.
	Usage *Usage
	// ProbeFailing receives the accepted samples of each batch.
	ProbeFailing func(context.Context, []traffic.Sample)
	// SiteLimits returns the configured limits of a host, or nil.
	SiteLimits func(host string) *apiclient.SiteLimits
	// SiteEntry returns the other settings of a host, or nil.
	SiteEntry func(host string) *apiclient.SiteEntry
	// Findings returns what the gateways have learned of a host's limits.
	Findings func(host string, namespaces access.Namespaces) []apiclient.SiteFinding
	Moves    Moves
	// Access returns the Access and Message of a client's Standing.
	Access func(client string) (access, message string)
	Clock  clock.PassiveClock

	mu     sync.Mutex
	engine *lease.Engine
	store  *traffic.Store
}

// Store returns the traffic store for e. A replica gets a new engine each time it becomes the leader, and then
// starts with an empty store. Reusing its old store would leave a gap for the time when another replica was the
// leader.
func (t *Traffic) Store(e *lease.Engine) *traffic.Store {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.engine != e {
		t.engine, t.store = e, traffic.NewStore(t.Clock.Now(), t.Fleet.PoolOf)
	}
	return t.store
}

// addTraffic records a gateway's batch of traffic. It ignores unknown fields, which a newer gateway may send.
func (t *Traffic) addTraffic(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	var batch traffic.Batch
	id := httpapi.PathParam(r, "batch")
	body, err := httpapi.ReadBody(r)
	if err == nil && (json.Unmarshal(body, &batch) != nil || slices.ContainsFunc(batch.Samples, invalidSample) || !validRefusals(batch.Refusals)) {
		err = httpapi.BadRequest("invalid_body", "the body is not a gateway's batch of traffic")
	}
	if err = cmp.Or(err, httpapi.CheckName("the batch ID", id)); err != nil {
		return err
	}
	who := httpapi.CallerOf(r)
	refused := dropNotLeased(who, e, &batch)
	batch.Client, batch.Failures = who.Client, t.acceptFailures(who, e, batch.Failures)
	t.attributeRefusals(batch.Refusals, who.Namespaces(access.ScopeCrawler))
	t.Store(e).AddBatch(who.Client+" "+id, batch, t.Clock.Now())
	if err := t.Usage.add(r.Context(), e, who.Client, id, batch.OnWire()); err != nil {
		return err
	}
	t.ProbeFailing(r.Context(), batch.Samples)
	if len(refused) > 0 {
		return httpapi.NewError(http.StatusForbidden, "forbidden", who.Subject()+" has no recent lease on these proxies, so their traffic was not counted: "+httpapi.ListOf(refused))
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// dropNotLeased removes the samples of the proxies that `who` has not leased, and returns those proxies. An
// operator may report on any lease, and so on any proxy.
func dropNotLeased(who *httpapi.Caller, e *lease.Engine, batch *traffic.Batch) map[string]bool {
	if who.Has(access.ScopeOperator) {
		return nil
	}
	proxies := make([]string, len(batch.Samples))
	for i := range batch.Samples {
		proxies[i] = batch.Samples[i].Proxy
	}
	slices.Sort(proxies)
	refused := e.NotLeased(who.Client, slices.Compact(proxies))
	batch.Samples = slices.DeleteFunc(batch.Samples, func(sample traffic.Sample) bool { return refused[sample.Proxy] })
	return refused
}

func invalidSample(sample traffic.Sample) bool {
	host, err := hostname.Normalize(sample.Host)
	return err != nil || host != sample.Host || !sample.Valid()
}

// readableTraffic returns the traffic that the caller may view.
func (t *Traffic) readableTraffic(r *http.Request, e *lease.Engine) *traffic.Store {
	return t.Store(e).In(httpapi.CallerOf(r).Namespaces(access.ScopeRead))
}

func windowOf(p *httpapi.Parameters) apiclient.Window {
	w := cmp.Or(apiclient.Window(p.Get("window")), apiclient.LastHour)
	if w != apiclient.LastHour && w != apiclient.LastDay {
		p.Reject("window must be hour or day")
	}
	return w
}

func beforeOf(p *httpapi.Parameters) time.Time {
	before, err := time.Parse(time.RFC3339, p.Get("before"))
	if err != nil && p.Get("before") != "" {
		p.Reject("before must be a time such as 2026-03-01T03:15:00Z")
	}
	return before
}

func (t *Traffic) getTraffic(r *http.Request, e *lease.Engine) (apiclient.Traffic, error) {
	p := httpapi.ParametersOf(r, "window", "pool", "proxy", "site", "client", "before")
	q := apiclient.TrafficQuery{Window: windowOf(p), Pool: p.Get("pool"), Proxy: p.Get("proxy"), Site: p.Host("site", p.Get("site")), Client: p.Get("client")}
	q.Before = beforeOf(p)
	if min(len(q.Pool), 1)+min(len(q.Proxy), 1)+min(len(q.Site), 1)+min(len(q.Client), 1) > 1 {
		p.Reject("set at most one of pool, proxy, site and client; fairlead usage combines pool, site and client")
	}
	if name := q.Pool + q.Proxy; name != "" && !strings.Contains(name, "/") {
		p.Reject("%q must be namespace/name", name)
	}
	if p.Err != nil {
		return apiclient.Traffic{}, p.Err
	}
	result := t.readableTraffic(r, e).Traffic(q, t.Clock.Now())
	addRemedies(result.Refusals)
	var err error
	if q.Client != "" && httpapi.CallerOf(r).Namespaces(access.ScopeRead) == nil {
		result.Client, err = t.clientState(r.Context(), e, q.Client)
	}
	return result, err
}

// clientState reports what the client with the given name can still do.
func (t *Traffic) clientState(ctx context.Context, e *lease.Engine, name string) (*apiclient.Standing, error) {
	leases, err := e.List(ctx, func(client string) bool { return client == name })
	state := &apiclient.Standing{Leases: len(leases)}
	state.Access, state.Message = t.Access(name)
	return state, err
}
