package gateway

import (
	"context"
	"hash/maphash"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/hostname"
)

// Many sites ban an address by redirecting it to a page that looks like a ban to every visitor. The client fetches that
// page through other proxies, which are not to blame. So a match of a ban rule after a redirect counts against the
// fetching proxy only if another is served. Otherwise it counts against the proxy that got the redirect.

const (
	maxRedirects = 1 << 12
	// followWithin is how long a client may take to follow a redirect.
	followWithin = 5 * time.Minute
	// banPageFor is how long a redirect to a known ban page is treated like a 403.
	banPageFor = time.Hour
	// maxRedirected limits the proxies that are remembered for one URL.
	maxRedirected = 16
)

// redirects remembers recent redirects. It is safe for concurrent use.
type redirects struct {
	mu sync.Mutex
	// pending is indexed by whole URLs, and banPages by URLs without a query.
	pending  recent.Map[linkKey, *redirected]
	banPages recent.Map[linkKey, time.Time]
	// places holds the first minPages pages that have redirected to each place.
	places recent.Map[linkKey, []linkKey]
}

// link is a URL as one token sees it. A token thus cannot have the proxies of another's requests blamed.
type link struct{ token, host, path string }

// linkKey is the hash of a link. Only that is stored, because a site can make each URL 300 KiB long.
type linkKey uint64

var linkSeed = maphash.MakeSeed()

// redirected lists the requests that were redirected to one URL.
type redirected struct {
	at   time.Time
	from []origin
}

// origin is a request that was redirected. Its page has no query.
type origin struct {
	slot *slots.Slot
	host string
	page linkKey
}

func (p link) key() linkKey { return linkKey(maphash.Comparable(linkSeed, p)) }

func (p link) withoutQuery() link {
	p.path, _, _ = strings.Cut(p.path, "?")
	return p
}

func (x *exchange) page() link { return link{x.login.token, x.target.host, x.target.path} }

// location returns the target of a redirect. ok is false for any other response.
func (x *exchange) location(r *response) (_ link, ok bool) {
	if r.head.Status/100 != 3 || r.head.Status == http.StatusNotModified {
		return link{}, false
	}
	location := r.head.Get("Location")
	base, err := url.Parse("http://" + x.target.authority + x.target.path)
	if err != nil || location == "" {
		return link{}, false
	}
	u, err := base.Parse(location)
	if err != nil {
		return link{}, false
	}
	host, err := hostname.Normalize(u.Host)

	return link{x.login.token, host, u.RequestURI()}, err == nil
}

// leadsToBanPage reports whether r is a redirect to a known ban page.
func (x *exchange) leadsToBanPage(r *response) bool {
	to, ok := x.location(r)
	if !ok {
		return false
	}
	x.redirects.mu.Lock()
	defer x.redirects.mu.Unlock()
	return x.redirects.isBanPage(to, x.options.Clock.Now())
}

// recordRedirect remembers r if it is a redirect, which the client is about to get.
func (x *exchange) recordRedirect(r *response) {
	to, ok := x.location(r)
	if !ok {
		return
	}

	x.countRedirect(r, to)

	all, now, from := &x.redirects, x.options.Clock.Now(), x.page()
	all.mu.Lock()
	defer all.mu.Unlock()
	// Within a chain of redirects, it is unknown which one was the ban.
	inChain := all.find(from, now) != nil && !all.isBanPage(to, now)
	entry := all.find(to, now)
	if entry == nil {
		entry = &redirected{}
		all.pending.Set(to.key(), entry)
	}
	entry.at = now
	if !inChain && len(entry.from) < maxRedirected {
		entry.from = append(entry.from, origin{r.Slot, from.host, from.withoutQuery().key()})
	}
}

// followsRedirect reports whether the request is for the target of a recent redirect, and whether that is a known ban page.
func (x *exchange) followsRedirect() (follows, banPage bool) {
	all, now := &x.redirects, x.options.Clock.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	banPage = all.isBanPage(x.page(), now)
	return banPage || all.find(x.page(), now) != nil, banPage
}

// blameRedirects reports the proxies that were redirected to the request's page, which no proxy was served.
func (x *exchange) blameRedirects(ctx context.Context) {
	all := &x.redirects
	now := x.options.Clock.Now()
	banPage := x.page().withoutQuery().key()

	var origins []origin
	all.mu.Lock()
	if entry := all.find(x.page(), now); entry != nil {
		origins = entry.from
		entry.from = nil
	}
	// A page that redirects to itself with another query is not a ban page as such. In plain mode, no second proxy has
	// confirmed the page.
	if !x.inPlainMode() && !slices.ContainsFunc(origins, func(o origin) bool { return o.page == banPage }) {
		all.banPages.Set(banPage, now)
	}
	all.mu.Unlock()
	for _, o := range origins {
		x.options.Log.WarnContext(ctx, "a redirect led to a ban page", "target", o.host, "proxy", o.slot.Proxy.Name)
		x.slots.Report(ctx, o.slot, client.Report{Result: client.Banned, Target: o.host})
	}
}

// The methods below require r.mu.

func (r *redirects) find(p link, now time.Time) *redirected {
	if entry, _ := r.pending.Get(p.key()); entry != nil && now.Sub(entry.at) < followWithin {
		return entry
	}
	return nil
}

func (r *redirects) isBanPage(p link, now time.Time) bool {
	since, known := r.banPages.Get(p.withoutQuery().key())
	return known && now.Sub(since) < banPageFor
}
