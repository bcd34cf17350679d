//go:build soak

package crawl

import (
	"net/http"
	"time"
)

// crawlCase is a site, a fleet and a crawl. Zero values take the defaults of withDefaults.
type crawlCase struct {
	name string
	// best is the shortest time in which the site and the fleet allow the crawl.
	best time.Duration
	// overBest bounds the crawl's time, as a multiple of the best time. A case that misses the goal sets it a little
	// above its usual time. Lower it when the case improves.
	overBest float64

	// latency is the mean time that the site takes to serve a page. It refuses at once.
	latency  time.Duration
	pageSize int
	// limiter returns the rule for one address, and shared the rule for all addresses together.
	limiter, shared func() rule
	// forbidden is how many pages the rules refuse to everyone. The client must get their 403.
	forbidden int
	// unlimited marks a site without a limit, which is also crawled through HAProxy.
	unlimited bool
	// needsRetries marks a site from which a client that never retries may lose pages.
	needsRetries bool

	proxies int
	// equip changes the nth proxy.
	equip func(n int, e *exit)
	// importFlags and siteFlags are passed to `fairlead pool import` and `fairlead sites set`.
	importFlags, siteFlags []string

	// crawlers is how many clients run at once. pages and concurrency apply to each.
	crawlers, pages, concurrency int
	method                       string
	// pause, if set, separates two crawls, each of which must meet the bound on time.
	pause time.Duration
	// neighbour is how many requests another token has open to another site, through the same proxies.
	neighbour int
}

var cases = []crawlCase{
	// 370 pages, 20 a second. Each forbidden page costs a second attempt and a control.
	{name: "members", best: 19 * time.Second, unlimited: true, shared: forbids(101, 130), forbidden: 30},
	// 400 pages, 20 a second, and the outage.
	{name: "outage", best: 40 * time.Second, unlimited: true, shared: downAfter(100, 20*time.Second), needsRetries: true},
	// 60 pages at once, and then 10 a second.
	{name: "nginx", best: 34 * time.Second, limiter: limitReq(1, 5, http.StatusServiceUnavailable)},
	// Two windows of 150 pages, and then 100 pages at 20 a second.
	{name: "github", best: 35 * time.Second, limiter: fixedWindow(15, 15*time.Second)},
	// 20 pages at a time.
	{name: "conncap", best: 30 * time.Second, limiter: limitConn(2), latency: 1500 * time.Millisecond, concurrency: 32},
	// 90 pages, 2 a second.
	{name: "polite", best: 45 * time.Second, siteFlags: []string{"--per-minute", "120"}, crawlers: 3, pages: 30},
	// 350 pages, 32 a second, and one block. With curl, the crawl has taken 2.9 times that; the bound allows one more block.
	{
		name: "quota", best: 41 * time.Second, limiter: quota(20, 30*time.Second), latency: 250 * time.Millisecond, pages: 350,
		siteFlags: []string{"--ban-header", "cf-mitigated: challenge"}, overBest: 3.7,
	},
	// As nginx.
	{name: "post", best: 34 * time.Second, limiter: limitReq(1, 5, http.StatusTooManyRequests), method: http.MethodPost},
	// 60 pages at once, and then 12 a second.
	{
		name: "pause", best: 20 * time.Second, limiter: limitReq(4, 19, http.StatusTooManyRequests), latency: 100 * time.Millisecond,
		proxies: 3, pages: 300, concurrency: 10, pause: 100 * time.Second,
	},
	// 250 pages, 20 a second. The import does not say that the endpoint rotates.
	{
		name: "residential", best: 12500 * time.Millisecond, limiter: limitReq(1, 5, http.StatusTooManyRequests), shared: blocksEveryTenthAddress,
		proxies: 1, equip: func(_ int, e *exit) { e.rotating = true }, pages: 250,
	},
	// 10 pages at a time.
	{
		name: "vendorcap", best: 20 * time.Second, latency: 800 * time.Millisecond, pages: 250, concurrency: 16,
		proxies: 1, equip: rotatingWithTenTunnels, importFlags: []string{"--rotating"},
	},
	// 300 pages, 16 a second, which takes less than half of the pool.
	{
		name: "greedy", best: 19 * time.Second, latency: 500 * time.Millisecond, pages: 300,
		proxies: 2, importFlags: []string{"--max-leases", "15"}, neighbour: 120,
	},
	// 17.5 MB through the seven fast proxies, and a file through each slow one.
	{
		name: "large", best: 26 * time.Second, unlimited: true, latency: 50 * time.Millisecond, pageSize: 250_000, pages: 70,
		equip: threeOfTenSlow, neighbour: 2, overBest: 3.5,
	},
}

func rotatingWithTenTunnels(_ int, e *exit) {
	e.rotating = true
	e.maxTunnels = 10
}

func threeOfTenSlow(n int, e *exit) {
	e.narrowTo(100_000)

	if n%3 == 2 {
		e.narrowTo(10_000)
	}
}
