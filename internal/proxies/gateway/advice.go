package gateway

import (
	"hash/crc32"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
)

// This file gathers the counts from which traffic.Advise explains a bad crawl.

const (
	// minPages is how many different pages must redirect to one place before their redirects count. One page often has
	// a few addresses, such as with and without a trailing slash.
	minPages = 5
	// maxRunExits bounds the combinations of a host and a proxy that a run tracks.
	maxRunExits = 2000
	// minClientTimeout is the age below which a client has canceled a request rather than timed out.
	minClientTimeout = 2 * time.Second
)

var (
	// temporaryRedirects omits 301 and 308. Browsers cache those, so a site cannot use them to check a visitor.
	temporaryRedirects = []int{http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect}
	// checkpoint matches the paths of pages that stop a visitor. Their query is often a new token each time.
	checkpoint = regexp.MustCompile(`(?i)captcha|challenge|verif|blocked|denied|log-?in|sign-?in`)
)

// RunTimeouts counts the requests that a client abandoned while the gateway made them wait.
type RunTimeouts struct {
	Requests int `json:"requests"`
	// After is the client's apparent timeout.
	After time.Duration `json:"after"`
}

// countRedirect counts a redirect that the client is about to get, if several pages have led to the same place.
func (x *exchange) countRedirect(r *response, to link) {
	// A form redirects to its result, and a redirect that matches a ban rule is already explained.
	if x.request.Method != http.MethodGet || r.result != traffic.OK || !slices.Contains(temporaryRedirects, r.head.Status) {
		return
	}

	// In /view?id=7, the query chooses the page. In /gate?next=/item/7, it only names the way back.
	path, query, _ := strings.Cut(to.path, "?")
	query, _ = url.QueryUnescape(query) // a malformed query names no page

	if strings.Contains(query, x.target.path) || checkpoint.MatchString(path) {
		to.path = path
	}

	// Each run is judged by its own pages.
	to.token += x.crawl.idOrEmpty()

	count := x.redirects.countPage(x.page(), to)
	if count == 0 {
		return
	}

	if to.host != x.target.host {
		path = to.host + path
	}

	place := traffic.RedirectTarget{
		To:            strings.Clone(traffic.ShowableTarget(path)),
		ID:            crc32.ChecksumIEEE([]byte(to.host + to.path)),
		RotatedCookie: x.login.session == "" && x.request.Get("Cookie") != "",
	}

	x.addTraffic(r.Slot, &traffic.Event{Redirect: &traffic.Redirect{RedirectTarget: place, Count: count}})
}

// countPage records that a page redirects to a place, and returns how many redirects to count now. The first pages are
// counted together, once there are minPages of them.
func (r *redirects) countPage(from, to link) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.places.Limit = maxRedirects

	pages, _ := r.places.Get(to.key())
	if len(pages) == minPages {
		return 1
	}

	if !slices.Contains(pages, from.key()) {
		pages = append(pages, from.key())
		r.places.Set(to.key(), pages)
	}

	if len(pages) < minPages {
		return 0
	}

	return minPages
}

// countOutcome adds an event to the counts of a host that countHost has just admitted.
func (r *run) countOutcome(host string, s *slots.Slot, e *traffic.Event) {
	r.updateSite(host, func(site *traffic.SiteCounts) {
		exit := site.Exits[s.Proxy.Name]
		if exit == nil {
			exit = &traffic.ExitCounts{Address: s.Proxy.Address, Pool: s.Proxy.Attributes["pool"], Managed: s.Proxy.Managed}

			if r.exits < maxRunExits {
				r.exits++
				site.Exits[s.Proxy.Name] = exit
			}
		}

		switch {
		case e.Redirect != nil:
			site.Redirects.Add(*e.Redirect)
		case e.Lost:
			exit.Lost++
		case e.Served():
			exit.Served++
			site.Served++
		}
	})
}

// updateSite changes the counts of a host, unless another has replaced that host in the run's table.
func (r *run) updateSite(host string, change func(*traffic.SiteCounts)) {
	r.update(func(*RunSummary) {
		if site := r.sites[host]; site != nil {
			change(site)
		}
	})
}

// countTimeout counts a request that its client has abandoned, if it spent most of its time waiting in the gateway. With
// the client's timeout, the gateway would have responded in time.
func (f *failover) countTimeout() {
	// The client left between the last check that found it and the next one. Most timeouts are whole seconds.
	age := f.seen.Sub(f.facts.Arrived)
	timeout := (age + min(time.Since(f.seen), pollSingle)/2 - 1).Round(time.Second)

	if f.facts.Arrived.IsZero() || f.login.timeout > 0 || age < minClientTimeout || f.waited+f.waitedInVain < age/2 {
		return
	}

	// A client that stops abandons requests of all ages, none of which exceeds its timeout.
	f.crawl.update(func(s *RunSummary) {
		s.Timeouts = RunTimeouts{Requests: s.Timeouts.Requests + 1, After: max(s.Timeouts.After, timeout)}
	})
}
