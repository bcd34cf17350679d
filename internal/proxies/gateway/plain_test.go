package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

const plainMode = "plain:crawler-token"

func TestPlainModePassesEachRefusalOnAtOnce(t *testing.T) {
	for name, tt := range map[string]struct{ targets, login string }{
		"user name":     {"", plainMode},
		"a routed site": {"targets: [{target: shop.example, pool: test}]", plainMode},
		"setting":       {"targets: [{target: shop.example, plain: true}]", anyProxy},
		"inherited":     {`targets: [{target: "*", plain: true}, {target: shop.example, inherit: true, replay: true}]`, anyProxy},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				s.addProxies(10, asksToWait(http.StatusTooManyRequests, "60"), "a", "b")
				s.expect(tt.login, shop, "a")
				s.takeVisits()

				started := time.Now()
				header := s.expect(tt.login, shop, "429", "429", "429", "429")

				expectBetween(t, "time", time.Since(started), 0, 5*roundTrip)
				equal(t, "Retry-After", header.Get("Retry-After"), "60")
				equal(t, "requests", len(s.takeVisits()), 4)

				time.Sleep(2 * publishEvery)
				equal(t, "findings", s.site("shop.example").Findings, nil)
				equal(t, "cooldowns", s.cooldowns("a", "b"), nil)
			})
		})
	}
}

func TestAttributeNamedPlainStillSelects(t *testing.T) {
	l := must(parseLogin("plain=true", "token"))

	equal(t, "plain mode", l.plain, false)
	equal(t, "selected values", l.selection.AnyOf["plain"], []string{"true"})
}

func TestPlainModeIgnoresALearnedPause(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, asksToWait(http.StatusTooManyRequests, "100"), "a", "b", "c")

		for page := range 10 {
			s.get(tenSeconds, fmt.Sprint(page))
		}

		equal(t, "response in the default mode", s.get(tenSeconds, "1"), "429 budget_exceeded")

		got, took := s.getWith(plainMode, "1", "Accept: */*")
		equal(t, "the site's own response", got, "429")
		expectBetween(t, "time", took, 0, 2*roundTrip)
	})
}

func TestPlainModeRetainsFailoverSessionsAndLimits(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, perMinute: 60}]", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(http.ResponseWriter, *http.Request, string) { panic(http.ErrAbortHandler) }, "a")
		s.addProxies(10, servesAll, "b", "c")

		started := time.Now()
		served := map[string]bool{}

		for range 6 {
			served[s.get(plainMode, "")] = true
		}

		equal(t, "responses", served, map[string]bool{"b": true, "c": true})
		expectBetween(t, "time", time.Since(started), 5*time.Second, 8*time.Second)

		own := s.get("session=s,"+plainMode, "")
		s.expect("session=s,"+plainMode, shop, own, own, own)
	})
}

func TestPlainModeDoesNotDuplicateARequestButLeavesAHungProxy(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(_ http.ResponseWriter, r *http.Request, _ string) { <-r.Context().Done() }, "a")
		s.addProxies(10, servesAll, "b")

		conn := s.write(plainMode, http.MethodGet, shop, "\r\n")
		time.Sleep(10 * time.Second)
		check(conn.Close())
		time.Sleep(2 * pollSingle)

		equal(t, "requests", len(s.takeVisits()), 1)
		s.expect(plainMode, shop, "b", "b", "b")
	})
}

func TestPlainModeDeliversABanPageAndStartsItsCooldown(t *testing.T) {
	for _, path := range []string{"captcha", "redirect"} {
		t.Run(path, func(t *testing.T) {
			inVirtualTime(t, "targets: [{target: shop.example, bans: [{body: robot}]}]", func(t *testing.T, s *virtualSite) {
				banPage := strings.Repeat("robot", maxSearched)

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					switch r.URL.Path {
					case "/redirect":
						http.Redirect(w, r, "/captcha", http.StatusFound)
					case "/captcha":
						_, _ = io.WriteString(w, banPage)
					}
				}, "a", "b")

				got := s.get(plainMode, path)
				if got == "302" {
					got = s.get(plainMode, "captcha")
				}

				equal(t, "the client got the whole ban page", strings.HasPrefix(got, banPage), true)
				equal(t, "cooldowns", s.cooldowns("a", "b"), []string{"a shop.example banned"})
				s.expect(plainMode, shop, "b", "b")
			})
		})
	}
}

func TestRunCountsWhetherHoldingHelped(t *testing.T) {
	const run = HeaderRun + ": 1 crawl"

	for block, want := range map[time.Duration]RunHolds{0: {}, time.Minute: {Served: 1}, time.Hour: {Refused: 1}} {
		t.Run(block.String(), func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesAfter(1, http.StatusTooManyRequests, block), "a", "b", "c")
				s.getWith(anyProxy, "0", run)
				_, took := s.getWith(anyProxy, "1", run)

				var summary RunSummary

				body, _ := s.do(anyProxy, http.MethodGet, PathRun, run+"\r\n\r\n")
				check(json.Unmarshal([]byte(body), &summary))
				expectBetween(t, "longest hold", summary.Holds.Longest, took-time.Second, took)

				summary.Holds.Longest = 0
				equal(t, "holds", summary.Holds, want)
			})
		})
	}
}
