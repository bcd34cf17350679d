package trafficapi

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/clock"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/providertype"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/proxies/usage"
)

const (
	defaultUsageRows = 100
	probeReadTimeout = 5 * time.Second
)

// Pools describes the pools and their members, which must not be modified.
type Pools interface {
	All() []*crawl.Proxy
	Pools(access.Namespaces) []*crawl.ProxyPool
	// PoolKey returns the namespace/name of a proxy's pool, even if the proxy was recently deleted. The name is empty
	// if it has no pool.
	PoolKey(proxy string) string
}

// Usage holds and serves the usage totals of this replica's term as the leader, and measures the byte limits.
type Usage struct {
	Fleet Pools
	// TokenLimits returns the byte limits of all tokens, without their state.
	TokenLimits func() []apiclient.ByteLimit
	// Record adds an entry to the timeline.
	Record func(apiclient.Activity)
	Clock  clock.PassiveClock
	Log    *slog.Logger

	mu     sync.Mutex
	engine *lease.Engine
	ledger *usage.Ledger
}

// Maintain counts the time of managed instances since the last call, stores the prices, and deletes expired usage.
func (u *Usage) Maintain(ctx context.Context, e *lease.Engine) error {
	l, err := u.ledgerOf(ctx, e)
	if err != nil {
		return err
	}
	var instances []usage.Instance
	managed := false
	for _, p := range u.Fleet.All() {
		managed = managed || p.Spec.Mode != crawl.ModeExternal
		// An instance is listed before it exists, and the provider may never create it.
		if p.Status.ProviderID == "" {
			continue
		}
		for _, record := range p.Status.Instances {
			instances = append(instances, usage.Instance{
				Pool: usage.CleanName(u.Fleet.PoolKey(p.Namespace + "/" + p.Name)), Since: p.CreationTimestamp.Time,
				BillingPeriod: providertype.BillingPeriodOf(p.Status.ProviderID), ID: fmt.Sprint(p.UID, "/", record.Incarnation),
			})
		}
	}
	if managed {
		if err := l.CountInstances(ctx, instances, u.Clock.Now()); err != nil {
			return err
		}
	}
	if err := l.RecordPrices(ctx, u.prices(nil), u.Clock.Now()); err != nil {
		return err
	}
	return l.Expire(ctx, u.Clock.Now())
}

// CountProbes copies the prober's daily totals to the ledger. Copying a total again has no effect. read may be nil.
func (u *Usage) CountProbes(ctx context.Context, e *lease.Engine, read func(context.Context) ([]apiclient.UsageRow, error)) error {
	if read == nil {
		return nil
	}
	reading, cancel := context.WithTimeout(ctx, probeReadTimeout)
	defer cancel()
	totals, err := read(reading)
	if err != nil {
		return err
	}
	l, err := u.ledgerOf(ctx, e)
	if err != nil {
		return err
	}
	var rows []apiclient.UsageRow
	for _, row := range totals {
		row.Pool = usage.CleanName(row.Pool)
		row.Client = apiclient.ProbeClient
		// If the worker's clock is ahead, its row is accepted once that day has begun here.
		if usage.CheckRows([]apiclient.UsageRow{row}, u.Clock.Now()) == nil {
			rows = append(rows, row)
		}
	}
	return l.Import(ctx, rows, u.Clock.Now())
}

// ledgerOf returns the usage totals in the journal of e. It loads them at the first call of each term, because another
// leader may have added to them.
func (u *Usage) ledgerOf(ctx context.Context, e *lease.Engine) (*usage.Ledger, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.engine != e {
		l, err := usage.Open(ctx, e.UsageJournal(), u.Clock.Now())
		if err != nil {
			return nil, fmt.Errorf("load the stored usage: %w", err)
		}
		u.engine, u.ledger = e, l
	}
	return u.ledger, nil
}

// add stores a gateway's samples of one client. Repeating a batch ID has no effect.
func (u *Usage) add(ctx context.Context, e *lease.Engine, client, batchID string, samples []traffic.Sample) error {
	l, err := u.ledgerOf(ctx, e)
	if err != nil {
		return err
	}
	entries := make([]usage.Entry, 0, len(samples))

	name := usage.CleanName(client)
	for i := range samples {
		sample := &samples[i]
		counts := apiclient.UsageCounts{
			Requests: int64(sample.OK) + int64(sample.Banned) + int64(sample.RateLimited) + int64(sample.HTTPErrors) + int64(sample.Failed),
			Tunnels:  int64(sample.Tunnels) + int64(sample.TunnelsFailed), BytesSent: sample.Sent, BytesReceived: sample.Received,
		}
		counts.Succeeded, counts.Unsuccessful = int64(sample.OK), counts.Requests-int64(sample.OK)
		if sample.Proxy != "" && counts != (apiclient.UsageCounts{}) {
			key := usage.Key{Pool: usage.CleanName(u.Fleet.PoolKey(sample.Proxy)), Client: name, Site: cmp.Or(sample.Host, apiclient.OtherSites)}
			entries = append(entries, usage.Entry{Key: key, UsageCounts: counts})
		}
	}
	return l.Add(ctx, client+" "+batchID, entries, u.Clock.Now())
}

func (u *Usage) getUsage(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	p := httpapi.ParametersOf(r, "period", "compare", "pool", "client", "site", "by", "limit", "offset")
	q := apiclient.UsageQuery{Period: p.Get("period"), Compare: p.Get("compare"), Pool: p.Get("pool"), Client: p.Get("client"), Site: p.Get("site")}
	if q.Site != apiclient.OtherSites {
		q.Site = p.Host("site", q.Site)
	}
	if by := p.Get("by"); by != "" {
		q.By = strings.Split(by, ",")
	}
	page, who := p.Paging(defaultUsageRows), httpapi.CallerOf(r)
	l, err := u.ledgerOf(r.Context(), e)
	if err = cmp.Or(p.Err, err); err != nil {
		return err
	}
	readable := who.Namespaces(access.ScopeRead)

	result, err := l.Query(q, func(k usage.Key) bool { return readable.HasKey(k.Pool) || who.Owns(k.Client) }, u.prices(readable), u.Clock.Now())
	if err != nil {
		return httpapi.BadRequest("invalid_query", "%v", err)
	}
	result.Rows = httpapi.PageOf(result.Rows, page)
	if result.Cost != nil {
		result.Cost.Rows = httpapi.PageOf(result.Cost.Rows, page)
	}
	// A token's limit covers all namespaces, so its state would reveal the traffic of other teams.
	result.Limits = u.measure(l, u.configuredLimits(readable, func(client string) bool { return readable == nil || who.Owns(client) }))
	httpapi.Respond(w, http.StatusOK, result)
	return nil
}

// prices returns the prices of the pools in the given namespaces.
func (u *Usage) prices(namespaces access.Namespaces) map[string]usage.Price {
	// The CRD admits only decimals, so an amount that cannot be parsed is unset.
	amount := func(decimal string) *big.Rat {
		if r, ok := new(big.Rat).SetString(decimal); ok {
			return r
		}
		return new(big.Rat)
	}

	prices := map[string]usage.Price{}
	for _, pool := range u.Fleet.Pools(namespaces) {
		if p := pool.Spec.Price; p != nil {
			prices[pool.Namespace+"/"+pool.Name] = usage.Price{
				Currency: p.Currency, PerGB: amount(p.PerGB), PerHour: amount(p.PerInstanceHour), PerMonth: amount(p.PerMonth), Since: pool.CreationTimestamp.Time,
			}
		}
	}
	return prices
}

func (u *Usage) importUsage(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	var body struct {
		Rows []apiclient.UsageRow `json:"rows"`
	}
	if err := cmp.Or(httpapi.OperatorOnly(r, "import usage"), httpapi.Decode(r, &body)); err != nil {
		return err
	}

	if err := usage.CheckRows(body.Rows, u.Clock.Now()); err != nil {
		return httpapi.BadRequest("invalid_body", "%v", err)
	}
	l, err := u.ledgerOf(r.Context(), e)
	if err == nil {
		err = l.Import(r.Context(), body.Rows, u.Clock.Now())
	}
	if err != nil {
		return err
	}
	message := fmt.Sprintf("merged usage totals (rows: %d)", len(body.Rows))
	u.Record(apiclient.Activity{Action: apiclient.ActionImport, Kind: "Cluster", Name: "proxies", Who: httpapi.CallerOf(r).Name, Message: message})
	w.WriteHeader(http.StatusNoContent)
	return nil
}
