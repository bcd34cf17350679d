package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/go-chi/chi/v5"
	"golang.org/x/time/rate"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/lease"
	"example.com/fairlead/api/server/internal/ledger"
	"example.com/fairlead/internal/pkg/traffic"
)

const (
	defaultUsageRows = 100
	// countInstancesEvery is also the largest error in the counted lifetime of an instance.
	countInstancesEvery = 10 * time.Second
)

// currentLedger holds the usage totals of this replica's term as the leader.
type currentLedger struct {
	mu     sync.Mutex
	engine *lease.Engine
	ledger *ledger.Ledger
}

// MaintainUsage counts the time of managed instances and deletes expired usage, until ctx is canceled. It does so at
// least once, and only on the leader. It also starts the traffic statistics of a new leader.
func (a *API) MaintainUsage(ctx context.Context) {
	s, warning := a.server, rate.Sometimes{Interval: time.Minute}
	for {
		pause := time.Second
		if e, err := s.Desk.Engine(); err == nil && s.fleet.hasSynced() {
			pause = countInstancesEvery
			// Statistics begin now, so that a quiet period after the start does not show as uncounted.
			s.trafficOf(e)
			if err := s.maintainUsage(ctx, e); err != nil && ctx.Err() == nil {
				warning.Do(func() { s.Log.WarnContext(ctx, "cannot update the stored usage; retrying", "error", err) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

func (s *server) maintainUsage(ctx context.Context, e *lease.Engine) error {
	l, err := s.ledgerOf(ctx, e)
	if err != nil {
		return err
	}
	var instances []ledger.Instance
	managed := false
	for _, p := range s.fleet.all() {
		managed = managed || p.Spec.Mode != crawl.ModeExternal
		// An instance is listed before it exists, and the provider may never create it.
		if p.Status.ProviderID == "" {
			continue
		}
		for range p.Status.Instances {
			instances = append(instances, ledger.Instance{Pool: ledger.Name(poolKeyOf(p)), Since: p.CreationTimestamp.Time})
		}
	}
	if managed {
		if err := l.CountInstances(ctx, instances, s.Clock.Now()); err != nil {
			return err
		}
	}
	return l.Expire(ctx, s.Clock.Now())
}

func (s *server) usageRoutes(r chi.Router) {
	r.Get("/v1/usage", s.onLeader(s.getUsage))
	r.Put("/v1/usage", s.onLeader(s.importUsage))
}

// ledgerOf returns the usage totals in the journal of e. It loads them at the first call of each term, because another
// leader may have added to them.
func (s *server) ledgerOf(ctx context.Context, e *lease.Engine) (*ledger.Ledger, error) {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	if s.usage.engine != e {
		l, err := ledger.Open(ctx, e.UsageJournal(), s.Clock.Now())
		if err != nil {
			return nil, fmt.Errorf("load the stored usage: %w", err)
		}
		s.usage.engine, s.usage.ledger = e, l
	}
	return s.usage.ledger, nil
}

// recordUsage stores a gateway's samples of one client. Repeating a batch ID has no effect.
func (s *server) recordUsage(ctx context.Context, e *lease.Engine, client, batchID string, samples []traffic.Sample) error {
	l, err := s.ledgerOf(ctx, e)
	if err != nil {
		return err
	}
	entries, name := make([]ledger.Entry, 0, len(samples)), ledger.Name(client)
	for i := range samples {
		sample := &samples[i]
		counts := apiclient.UsageCounts{
			Requests: int64(sample.OK) + int64(sample.Banned) + int64(sample.RateLimited) + int64(sample.HTTPErrors) + int64(sample.Failed),
			Tunnels:  int64(sample.Tunnels) + int64(sample.TunnelsFailed), BytesSent: sample.Sent, BytesReceived: sample.Received,
		}
		if sample.Proxy != "" && counts != (apiclient.UsageCounts{}) {
			key := ledger.Key{Pool: ledger.Name(s.fleet.poolKey(sample.Proxy)), Client: name, Site: cmp.Or(sample.Host, apiclient.OtherSites)}
			entries = append(entries, ledger.Entry{Key: key, UsageCounts: counts})
		}
	}
	return l.Add(ctx, client+" "+batchID, entries, s.Clock.Now())
}

func (s *server) getUsage(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	p := parametersOf(r, "period", "compare", "pool", "client", "site", "by", "limit", "offset")
	q := apiclient.UsageQuery{Period: p.Get("period"), Compare: p.Get("compare"), Pool: p.Get("pool"), Client: p.Get("client"), Site: p.Get("site")}
	if q.Site != apiclient.OtherSites {
		q.Site = p.host("site", q.Site)
	}
	if by := p.Get("by"); by != "" {
		q.By = strings.Split(by, ",")
	}
	page, who := p.paging(defaultUsageRows), callerOf(r)
	l, err := s.ledgerOf(r.Context(), e)
	if err = firstOf(p.err, err); err != nil {
		s.fail(w, r, err)
		return
	}
	readable := who.namespaces(ScopeRead)
	u, err := l.Query(q, func(k ledger.Key) bool { return readable.HasKey(k.Pool) || who.owns(k.Client) }, s.Clock.Now())
	if err != nil {
		s.fail(w, r, badRequest("invalid_query", "%v", err))
		return
	}
	u.Rows = pageOf(u.Rows, page)
	// A token's limit covers all namespaces, so its state would reveal the traffic of other teams.
	u.Limits = s.measure(l, s.configuredLimits(readable, func(client string) bool { return readable == nil || who.owns(client) }))
	respond(w, r, http.StatusOK, u)
}

func (s *server) importUsage(w http.ResponseWriter, r *http.Request, e *lease.Engine) {
	var body struct {
		Rows []apiclient.UsageRow `json:"rows"`
	}
	if err := firstOf(operatorOnly(r, "import usage"), decode(r, &body)); err != nil {
		s.fail(w, r, err)
		return
	}
	if err := ledger.Check(body.Rows, s.Clock.Now()); err != nil {
		s.fail(w, r, badRequest("invalid_body", "%v", err))
		return
	}
	l, err := s.ledgerOf(r.Context(), e)
	if err == nil {
		err = l.Import(r.Context(), body.Rows, s.Clock.Now())
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.record(r, apiclient.ActionImport, fmt.Sprintf("merged usage totals (rows: %d)", len(body.Rows)))
	w.WriteHeader(http.StatusNoContent)
}
