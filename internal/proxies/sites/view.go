package sites

import (
	"math"
	"strings"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
)

// This file shows the entries and limits of the targets file in responses.

func (e targetEntry) describe(target string) *api.SiteEntry {
	entry := &api.SiteEntry{
		Target: target, IncludeSubdomains: e.IncludeSubdomains, Block: e.Block, Pool: e.Pool, RequestsPerTunnel: e.rules().RequestsPerTunnel,
		Plain:    e.Plain,
		Replay:   e.Replay,
		SlowDown: e.SlowDown, RetryAfter: e.RetryAfter, Intercept: e.Intercept, RequireIntercept: e.RequireIntercept, InsecureSkipVerify: e.SkipVerify,
	}
	for _, rule := range e.Bans {
		entry.Bans = append(entry.Bans, rule.view())
	}

	return entry
}

func (b banEntry) view() api.SiteBanRule {
	return api.SiteBanRule{Status: b.Status, Header: b.Header, Value: b.Value, Body: b.Body}
}

// EntryOf returns the entry that applies to a host, or nil. t may be nil.
func (t *Store) EntryOf(host string) *api.SiteEntry {
	if t == nil {
		return nil
	}
	entry, _ := hostname.Match(t.file.Current().entries, host)

	return entry
}

// LimitsOf returns the configured limits of a host, or nil. t may be nil.
func (t *Store) LimitsOf(host string) *api.SiteLimits {
	if t == nil {
		return nil
	}

	return t.file.Current().tree.limitsOf(host)
}

// limitsOf returns the limits of a host or pattern, or nil.
func (t targetTree) limitsOf(host string) *api.SiteLimits {
	owner := t.resolve(t.limitsOwner(host))

	return limitsIn(owner.budget(owner.Target))
}

// limitsIn returns nil if the budget limits nothing.
func limitsIn(b lease.Budget) *api.SiteLimits {
	limits := api.SiteLimits{Target: b.Target, PerMinute: b.PerMinute, MaxConcurrent: b.MaxConcurrent}
	if !math.IsInf(b.PerProxyPerMinute, 1) {
		limits.PerProxyPerMinute = b.PerProxyPerMinute
	}

	if limits == (api.SiteLimits{Target: b.Target}) {
		return nil
	}
	limits.IncludeSubdomains = b.IncludeSubdomains

	return &limits
}

// listingOf describes the entries of a valid targets file.
func listingOf(data []byte) (sites []api.ConfiguredSite) {
	for _, entry := range targetNodes(data) {
		sites = append(sites, api.ConfiguredSite{Target: settingstore.YAMLField(&entry, "target").Value, Settings: settingstore.YAMLLine(settingstore.YAMLFields(&entry, "target")...)})
	}

	return sites
}

// describe completes the listing of an entry that p has added.
func (p *Policies) describe(site *api.ConfiguredSite, e *targetEntry) {
	site.Own = api.SiteSettings{PerMinute: e.PerMinute, PerProxyPerMinute: e.PerProxyPerMinute}
	if e.IncludeSubdomains {
		site.Own.IncludeSubdomains = new(true)
	}

	if e.MaxConcurrent != nil {
		site.Own.MaxConcurrent = new(e.budget(e.Target).MaxConcurrent)
	}

	for _, rule := range e.Bans {
		site.Bans = append(site.Bans, rule.view().String())
	}

	applied := api.SiteDetails{Entry: p.entries[e.Target], Limits: p.tree.limitsOf(e.Target)}
	site.Description = strings.Join(applied.Notes(), " ")
}
