package trafficapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"time"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	defaultSites = 100
	// maxNamedFailing limits the failing proxies that are listed by name for a site.
	maxNamedFailing = 3
)

func (t *Traffic) listSites(r *http.Request, e *lease.Engine) (apiclient.SiteList, error) {
	p := httpapi.ParametersOf(r, "window", "search", "limit", "offset")
	window, search, page, store := windowOf(p), p.Search(), p.Paging(defaultSites), t.readableTraffic(r, e)
	cooldowns, err := t.siteCooldowns(r, e)
	if err = cmp.Or(p.Err, err); err != nil {
		return apiclient.SiteList{}, err
	}
	list, failing := store.Sites(window, t.Clock.Now())

	for key, c := range cooldowns {
		if key.Host != lease.AllTargets && !c.ByOperator() {
			failing[key] = store.FailingSince(key)
		}
	}
	index := map[string]int{}
	for i := range list.Sites {
		index[list.Sites[i].Host] = i
	}
	for key, since := range failing {
		if _, ok := index[key.Host]; !ok {
			index[key.Host], list.Sites = len(list.Sites), append(list.Sites, apiclient.Site{Host: key.Host})
		}
		if t.Fleet.ByKey(key.Proxy) != nil {
			addFailing(&list.Sites[index[key.Host]], key.Proxy, since)
		}
	}
	sites := slices.DeleteFunc(list.Sites, func(site apiclient.Site) bool { return !search.Matches(site.Host) })
	slices.SortFunc(sites, func(a, b apiclient.Site) int {
		return cmp.Or(min(b.FailingProxies, 1)-min(a.FailingProxies, 1), busiestFirst(&a.TrafficCounts, &b.TrafficCounts), cmp.Compare(a.Host, b.Host))
	})
	list.Matches, list.Sites = len(sites), httpapi.PageOf(sites, page)
	return list, nil
}

func (t *Traffic) getSite(r *http.Request, e *lease.Engine) (apiclient.SiteDetails, error) {
	p := httpapi.ParametersOf(r, "window", "search", "limit", "offset")
	host, window, search, page := p.Host("the site", httpapi.PathParam(r, "host")), windowOf(p), p.Search(), p.Paging(defaultSites)
	cooldowns, err := t.siteCooldowns(r, e)
	if err = cmp.Or(p.Err, err); err != nil {
		return apiclient.SiteDetails{}, err
	}
	allBans, err := e.AddressBans(r.Context())
	if err != nil {
		return apiclient.SiteDetails{}, err
	}
	site := t.readableTraffic(r, e).Site(host, window, t.Clock.Now())
	bans := bansOf(allBans, host, httpapi.CallerOf(r).Namespaces(access.ScopeRead))
	bans = slices.DeleteFunc(bans, func(b apiclient.AddressBan) bool { return !search.Matches(b.Proxy + " " + b.ExitIP) })
	site.BanMatches, site.Bans = len(bans), bans[:min(len(bans), page.Limit)]
	addCooldowns(&site, cooldowns, t.readableTraffic(r, e))
	addRemedies(site.Refusals)
	site.Limits = t.SiteLimits(host)
	site.Slowdowns = slowdownsOf(e, host, httpapi.CallerOf(r).Namespaces(access.ScopeRead))
	site.Entry = t.SiteEntry(host)
	site.Advice = t.advise(t.readableTraffic(r, e).AdviceCounts(host, window, t.Clock.Now()))
	site.Findings = t.Findings(host, httpapi.CallerOf(r).Namespaces(access.ScopeRead))

	site.Moves = t.Moves.list(host, site.From, httpapi.CallerOf(r).Namespaces(access.ScopeRead))
	for i := range site.Proxies {
		row := &site.Proxies[i]
		_, cooling := cooldowns[traffic.Key{Host: lease.AllTargets, Proxy: row.Proxy}]
		t.describeProxy(row, cooling)
		if row.Failing() {
			addFailing(&site.Site, row.Proxy, row.FailingSince)
		}
	}
	rows := slices.DeleteFunc(site.Proxies, func(row apiclient.SiteProxy) bool { return !search.Matches(row.Proxy + " " + row.ExitIP) })
	slices.SortFunc(rows, failingFirst)
	site.Matches, site.Proxies = len(rows), httpapi.PageOf(rows, page)
	return site, nil
}

// advise describes the exits of a site, and returns its advice or nil.
func (t *Traffic) advise(site *traffic.SiteCounts) *apiclient.Advice {
	for name, exit := range site.Exits {
		p := t.Fleet.ByKey(name)

		// A proxy that has been excluded or replaced needs no remedy.
		if p == nil {
			delete(site.Exits, name)

			continue
		}

		exit.Address = t.Fleet.Address(p)
		exit.Pool = p.Spec.Attributes[crawl.AttributePool]
		exit.Managed = p.Spec.Mode != crawl.ModeExternal
	}

	return traffic.Advise(site, traffic.ThisInstallation())
}

// siteCooldowns returns the active cooldowns, keyed by proxy and by host or lease.AllTargets. They come
// from the lease engine, so unlike the traffic statistics they survive a restart.
func (t *Traffic) siteCooldowns(r *http.Request, e *lease.Engine) (map[traffic.Key]apiclient.Cooldown, error) {
	active, err := e.ActiveCooldowns(r.Context())

	byKey := map[traffic.Key]apiclient.Cooldown{}
	for uid, cooldowns := range active {
		p := t.Fleet.Get(uid)
		if p == nil || !httpapi.CallerOf(r).Namespaces(access.ScopeRead).Has(p.Namespace) {
			continue
		}
		for _, c := range cooldowns {
			if c.Target != "" {
				byKey[traffic.Key{Host: c.Target, Proxy: p.Namespace + "/" + p.Name}] = apiclient.Cooldown{
					Target: c.Target, Result: apiclient.Result(c.Result), Until: c.Until.UTC(), Strikes: c.Strikes, Trial: c.Trial, SetBy: c.SetBy,
				}
			}
		}
	}
	return byKey, err
}

// describeProxy adds the current state of a proxy to its row. cooling is true if it is cooling down for all targets.
func (t *Traffic) describeProxy(row *apiclient.SiteProxy, cooling bool) {
	p := t.Fleet.ByKey(row.Proxy)
	if p == nil {
		row.Deleted, row.FailingSince, row.Failure = true, time.Time{}, ""
		return
	}
	row.Unavailable = t.Fleet.Unavailable(p)
	if row.Unavailable == "" && cooling {
		row.Unavailable = "cooldown"
	}
	if !p.Spec.Rotating {
		row.ExitIP = cmp.Or(p.Status.ExitIP, p.Status.ProviderExitIP)
	}
}

// addCooldowns sets the cooldown of each proxy in site. It adds a row for each proxy that is cooling down for
// the site but had no traffic.
func addCooldowns(site *apiclient.SiteDetails, cooldowns map[traffic.Key]apiclient.Cooldown, store *traffic.Store) {
	index := map[string]int{}
	for i := range site.Proxies {
		index[site.Proxies[i].Proxy] = i
	}
	for key, c := range cooldowns {
		if key.Host != site.Host {
			continue
		}
		i, ok := index[key.Proxy]
		if !ok {
			i, site.Proxies = len(site.Proxies), append(site.Proxies, apiclient.SiteProxy{Proxy: key.Proxy, FailingSince: store.FailingSince(key)})
		}
		site.Proxies[i].Cooldown = &c
	}
}

func addFailing(site *apiclient.Site, proxy string, since time.Time) {
	site.FailingProxies++
	i, _ := slices.BinarySearch(site.Failing, proxy)
	site.Failing = slices.Insert(site.Failing, i, proxy)[:min(site.FailingProxies, maxNamedFailing)]
	if site.FailingSince.IsZero() || !since.IsZero() && since.Before(site.FailingSince) {
		site.FailingSince = since
	}
}

func failingFirst(a, b apiclient.SiteProxy) int {
	switch {
	case a.Failing() == b.Failing():
		return cmp.Or(busiestFirst(&a.TrafficCounts, &b.TrafficCounts), cmp.Compare(a.Proxy, b.Proxy))
	case a.Failing():
		return -1
	}
	return 1
}

func busiestFirst(a, b *apiclient.TrafficCounts) int {
	return cmp.Compare(b.Requests+b.Tunnels+b.TunnelsFailed+b.Refused, a.Requests+a.Tunnels+a.TunnelsFailed+a.Refused)
}

func slowdownsOf(e *lease.Engine, host string, namespaces access.Namespaces) (visible []apiclient.SiteSlowdown) {
	all := e.Slowdowns(host)
	for _, namespace := range slices.Sorted(maps.Keys(all)) {
		if s := all[namespace]; namespaces.Has(namespace) {
			visible = append(visible, apiclient.SiteSlowdown{
				Namespace: namespace, Refusing: s.Pace == reservation.Refusing, PerMinute: s.PerMinute, Next: s.Next.UTC(),
			})
		}
	}
	return visible
}
