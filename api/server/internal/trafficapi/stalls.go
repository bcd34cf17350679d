package trafficapi

import (
	"fmt"
	"time"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/status/attention"
)

// AddSiteFindings judges whether each site serves requests.
func (t *Traffic) AddSiteFindings(seen attention.Observation, e *lease.Engine) {
	store, now := t.Store(e), t.Clock.Now()
	// A new leader has no statistics, so it cannot know at first that a site is no longer crawled.
	seen.Listed[attention.KindSite] = now.Sub(store.CountingSince()) >= traffic.StallExpiry
	for namespace, sites := range store.SiteServices() {
		for host, s := range sites {
			site := attention.Subject{Kind: attention.KindSite, Namespace: namespace, Name: host}
			switch {
			case min(now.Sub(s.Last), now.Sub(s.Served)) >= traffic.StallExpiry:
			case s.Stalled():
				seen.Add(site, attention.Finding{
					Type: attention.SiteFailing, Active: true, Since: s.Since.Truncate(time.Second), Retry: "with the next request",
					Message: fmt.Sprintf("all %d attempts since %s UTC have failed", s.Tries, s.Since.UTC().Format(time.DateTime)),
					Remedy:  "`fairlead sites " + host + "` shows the causes",
				})
			case now.Sub(s.Served) < traffic.StallExpiry:
				seen.Add(site, attention.Finding{Type: attention.SiteFailing, Message: "the site serves requests again"})
			default:
				// The stall may continue one that the former leader reported, so that alert remains.
				seen.Add(site)
			}
		}
	}
}
