package gateway

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"example.com/fairlead/api/client"
)

func movesOf(site client.SiteDetails) (moves []string) {
	for _, m := range site.Moves {
		moves = append(moves, fmt.Sprint(m.Client, " ", m.Session, ": ", m.From, " to ", m.To, ", ", m.Reason))
	}
	return moves
}

func TestASiteShowsItsEntryAndBanRules(t *testing.T) {
	w := newTestEnvWith(t, `targets:
- {target: "*", perMinute: 600}
- {target: ads.example, includeSubdomains: true, block: true}
- {target: free.example, block: false}
- target: "*.shop.example"
  maxConcurrent: 4
  pool: own>vendor
  requestsPerTunnel: 50
  intercept: false
  retryAfter: site
  bans: [{status: [403, 503]}, {header: "cf-mitigated: challenge"}, {status: 200, header: x-bot, body: unusual traffic}]`)
	for host, want := range map[string][]string{
		"other.example":     {"Limits of *: 600 requests per minute."},
		"pixel.ads.example": {"Settings of ads.example and its subdomains: no limits, blocked."},
		"free.example":      {"Settings of free.example: no limits, not blocked."},
		"www.shop.example": {
			"Limits of *.shop.example: 4 requests at a time.",
			"Settings of *.shop.example: through the pool own>vendor, a new tunnel after 50 requests, a Retry-After pauses the site, never intercepted.",
			"Ban rule 1: status 403 or 503.",
			`Ban rule 2: header cf-mitigated contains "challenge".`,
			`Ban rule 3: status 200 and header x-bot and body contains "unusual traffic".`,
		},
	} {
		equal(t, host, w.site(host).Notes(), want)
	}
}

func TestASiteListsTheSessionsThatMoved(t *testing.T) {
	const cart = "session=cart:crawler-token"

	var banned atomic.Bool

	w := newTestEnvWith(t, "targets: [{target: shop.example, bans: [{status: 418}]}]")
	w.add("a", serve(t, func(rw http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host == "shop.example" && banned.Load():
			rw.WriteHeader(http.StatusTeapot)
		case r.URL.Path == "/dropped":
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(rw, "a")
	}).URL, 10)
	w.expect(cart, shop, "a")
	w.stub("b", 10)
	w.expect("name=b:crawler-token", shop, "b") // the gateway now knows both
	equal(t, "moves at first", movesOf(w.site("shop.example")), nil)

	banned.Store(true)
	w.expect(cart, shop, "b", "b")
	equal(t, "moves after a ban", movesOf(w.site("shop.example")), []string{"crawler cart: ns/a to ns/b, cooldown"})
	w.expect(cart, cdn+"dropped", "b", "b")
	equal(t, "moves after a failure", movesOf(w.site("cdn.example")), []string{"crawler cart: ns/a to ns/b, unhealthy"})

	check(w.api.ReportSession(t.Context(), "cart", client.Report{Result: client.Banned, Target: "news.example"}))
	must(w.api.Acquire(t.Context(), client.Request{Session: "cart", Target: "news.example"}))
	equal(t, "moves of a direct lease", movesOf(w.site("news.example")), []string{"crawler cart: ns/a to ns/b, cooldown"})
}

func TestATeamSeesOnlyTheLatestMovesOfItsOwnProxies(t *testing.T) {
	w := newTeamEnv(t)
	as := func(token string) *client.Client {
		return must(client.New(client.Options{URL: w.apiURL, Token: token}))
	}
	moves := func(token string) []string {
		return movesOf(must(as(token).Site(t.Context(), "shop.example", client.SiteQuery{})))
	}
	lease := func(session string, selector map[string]string) {
		check(must(as("all").Acquire(t.Context(), client.Request{Session: session, Target: "shop.example", Selector: selector})).Close(t.Context()))
	}
	lease("other", map[string]string{"name": "a1"})
	for i := range 25 {
		lease(fmt.Sprint(i), map[string]string{"name": "a1"})
	}
	check(as("all").ReportSession(t.Context(), "other", client.Report{Result: client.Banned}))
	lease("other", map[string]string{"name": "b1"})
	for i := range 25 {
		lease(fmt.Sprint(i), map[string]string{"name": "a2"})
	}
	equal(t, "moves that b sees", moves("b"), []string{"all other:  to team-b/b1, cooldown"})
	seen := moves("a")
	equal(t, "number of moves that a sees", len(seen), 20)
	equal(t, "latest move that a sees", seen[0], "all 24: team-a/a1 to team-a/a2, cooldown")
}
