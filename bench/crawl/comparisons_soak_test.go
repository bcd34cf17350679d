//go:build soak

package crawl

import (
	"net/http"
	"slices"

	"example.com/fairlead/internal/pkg/testutil"
)

const limiterPython = "python-limiters/python"

// comparison is a site and its crawl, for TestSoakNeverWorse.
type comparison struct {
	name   string
	origin origin
	// clients run one after the other, each under a `fairlead connect` of its own.
	clients      []client
	concurrency  int
	connectFlags []string
	// shortTimeout is the clients' timeout, if the site's block outlasts it and the gateway has reason to wait.
	shortTimeout string
	// refusals counts the pages that no address can get, by the response that the clients must see.
	refusals map[string]int
	// maxRequests, if set, bounds the requests that reach the site through Fairlead.
	maxRequests int32
}

// limiterComparisons have a real limiter, and a client that sleeps when it is refused.
var limiterComparisons = []comparison{
	{
		name: "nginx", origin: realLimiter("sh", "nginx.sh"),
		clients: reacting(300, "--sleep", "/items/{}"), concurrency: comparedProxies,
	},
	{
		name: "django", origin: realLimiter(limiterPython, "django_site.py"), shortTimeout: "10s",
		clients: reacting(100, "--sleep", "--key=example", "/api/{}"), concurrency: comparedProxies,
	},
	{
		name: "express", origin: realLimiter("node", "express.js", "address"), shortTimeout: "30s",
		clients: reacting(90, "--sleep", "--timeout=30", "/items/{}"), concurrency: comparedProxies,
	},
	{
		name: "flask", origin: realLimiter(limiterPython, "flask_site.py"), shortTimeout: "10s",
		clients: reacting(300, "--sleep", "/items/{}", "/search?q={}"), concurrency: comparedProxies,
	},
}

// refusalComparisons have a refusal that neither waiting nor another address cures.
var refusalComparisons = []comparison{
	{name: "login", origin: expiringLogin, clients: reacting(80, "--login", "/orders/{}"), concurrency: 1},
	// The site refuses the library's User-Agent, and therefore every request.
	{
		name: "agent", origin: refusesUnder("/", http.StatusTooManyRequests), clients: reacting(3, "/items/{}"), concurrency: 1,
		refusals: map[string]int{"status 429": 3},
	},
	// An account has no credit. The first POST has two attempts, and each later one is sent once.
	{
		name: "credit", origin: refusesUnder("/", http.StatusTooManyRequests), clients: reacting(3, "--post", "--key=example", "/v1/chat"), concurrency: 1,
		refusals: map[string]int{"status 429": 3}, maxRequests: 2 + 1 + 1,
	},
	{
		name: "cursor", origin: serverCursor, clients: []client{{"requests", cursorBatches, []string{limiterPython, "testdata/cursor.py"}}},
		refusals: map[string]int{"status 403": cursorBatches / 5},
	},
	{
		name: "key", origin: realLimiter("node", "express.js", "key"),
		clients: []client{curlWithKey(101, "first"), curlWithKey(4, "second")}, concurrency: 1,
		refusals: map[string]int{"status 429": 1},
	},
	// Only the first images may cost further attempts and controls.
	{
		name: "images", origin: refusesUnder("/media/", http.StatusForbidden),
		clients: reacting(400, "/pages/{}", "/media/{}.jpg", "/media/{}.jpg", "/media/{}.jpg"), concurrency: 8,
		refusals: map[string]int{"status 403": 300}, maxRequests: 500,
	},
	// One page in a hundred always answers 429.
	{
		name: "stubborn", origin: refusesPages(func(page int) bool { return page%100 == 37 }, ""),
		clients: []client{{"scrapy", 800, []string{"./scrapy", "runspider", "testdata/spider.py"}}}, concurrency: 8,
		refusals: map[string]int{"status 429": 8},
	},
	// The first 166 pages belong to an account that is spent after 150.
	{
		name: "accounts", origin: refusesPages(func(page int) bool { return page > 150 && page <= 166 }, "600"),
		clients: []client{curl(400, "--max-time", "30")}, concurrency: 8,
		refusals: map[string]int{"status 429": 16},
	},
	// An API without a key in a header serves 40 calls, and then no more.
	{
		name: "quota", origin: refusesPages(func(page int) bool { return page > 40 }, ""),
		clients: []client{curl(80, "--data", "call=1")}, concurrency: 8,
		refusals: map[string]int{"status 429": 40},
	},
	// Playwright waits for a page's images, for up to 30 s.
	{
		name: "browser", origin: failingImageHost, connectFlags: []string{"--intercept"}, shortTimeout: "30s",
		clients: []client{{"chromium", 20, []string{"playwright/node", "testdata/chromium.js"}}}, concurrency: 4,
	},
}

// defaultComparisons are those that run unless the run is long. None waits for a limiter's window of a minute.
var defaultComparisons = []string{"nginx", "login", "credit", "cursor"}

// comparisons lists each crawl with a shortTimeout twice. In NAME, the gateway must learn the timeout, which may cost
// the requests that are waiting when it first expires. NAME-stated passes --client-timeout, and may lose nothing.
func comparisons() (all []comparison) {
	for _, c := range slices.Concat(limiterComparisons, refusalComparisons) {
		if !testutil.IsLongRun() && !slices.Contains(defaultComparisons, c.name) {
			continue
		}

		all = append(all, c)

		if c.shortTimeout != "" {
			c.name += "-stated"
			c.connectFlags = slices.Concat(c.connectFlags, []string{"--client-timeout", c.shortTimeout})
			c.shortTimeout = ""
			all = append(all, c)
		}
	}

	return all
}

func reacting(pages int, args ...string) []client {
	return []client{{"requests", pages, append([]string{limiterPython, "testdata/react.py"}, args...)}}
}

func curlWithKey(pages int, key string) client {
	return client{"curl", pages, []string{"sh", "testdata/curl.sh", "--max-time", "10", "--header", "Authorization: Bearer " + key}}
}

func curl(pages int, args ...string) client {
	return client{"curl", pages, append([]string{"sh", "testdata/curl.sh", "--http1.1"}, args...)}
}
