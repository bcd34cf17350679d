package gateway

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/reservation"
)

func servesAll(http.ResponseWriter, *http.Request, string) {}

// refusesUntil returns a site that responds with a status until a time.
func refusesUntil(until time.Time, status int) siteHandler {
	return func(w http.ResponseWriter, _ *http.Request, _ string) {
		if time.Now().Before(until) {
			w.WriteHeader(status)
		}
	}
}

func expectBetween[T cmp.Ordered](t *testing.T, what string, got, least, most T) {
	t.Helper()

	if got < least || got > most {
		t.Errorf("%s = %v, want %v to %v", what, got, least, most)
	}
}

func TestSiteThatRefusesEveryAddressIsProbedUntilItServes(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusForbidden, http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				from := time.Now().Add(10 * time.Second)
				refuse := refusesUntil(from.Add(40*time.Second), status)
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					if time.Now().After(from) {
						refuse(w, r, proxy)
					}
				}, "a", "b", "c")
				s.crawl(time.Second)
				time.Sleep(time.Until(from))
				s.takeVisits()

				page := make(chan string, 1)
				go func() { page <- s.get(anyProxy, "during") }()

				time.Sleep(20 * time.Second)
				equal(t, "the site is shown as paused", s.isPaused(), true)
				equal(t, "length of the page", len(<-page), 1)
				expectBetween(t, "wait", time.Since(from), 40*time.Second, 55*time.Second)
				expectBetween(t, "requests", len(s.takeVisits()), 4, 30)

				equal(t, "results afterwards", s.crawl(15*time.Second), []string{"a", "b", "c"})
				equal(t, "the site is shown as paused", s.isPaused(), false)
				equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
			})
		})
	}
}

func (s *virtualSite) isPaused() bool {
	findings := s.site("shop.example").Findings

	return len(findings) == 1 && !findings[0].PausedUntil.IsZero()
}

func TestForbiddenPagesDoNotSlowASiteDown(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if strings.HasPrefix(r.URL.Path, "/private") {
				w.WriteHeader(http.StatusForbidden)
			}
		}, "a", "b", "c")

		for round := range 4 {
			started := time.Now()

			for i := range 10 {
				equal(t, "forbidden page", s.get(anyProxy, fmt.Sprint("private/", round, i)), "403")
			}

			expectBetween(t, "time for 10 forbidden pages", time.Since(started), 0, 10*time.Second)
			started = time.Now()

			for i := range 10 {
				equal(t, "length of a public page", len(s.get(anyProxy, fmt.Sprint("public/", round, i))), 1)
			}

			expectBetween(t, "time for 10 public pages", time.Since(started), 0, 20*roundTrip)
		}

		time.Sleep(2 * publishEvery)
		equal(t, "slowdowns", s.site("shop.example").Slowdowns, nil)
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
	})
}

func TestForbiddenIsABanOnlyIfAnotherProxyIsServed(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			if r.URL.Path == "/admin" || proxy == "a" {
				w.WriteHeader(http.StatusForbidden)
			}
		}, "a", "b", "c")

		equal(t, "forbidden to all", s.get(anyProxy, "admin"), "403")
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
		equal(t, "forbidden to one", s.crawl(2*time.Minute), []string{"b", "c"})
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), []string{"a shop.example banned"})
	})
}

func TestAddressesThatWereAlwaysRefusedDoNotSlowASiteDown(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, servesAll, "a")
		s.addProxies(10, refusesUntil(time.Now().Add(time.Hour), http.StatusTooManyRequests), "b", "c", "d")
		equal(t, "results", s.crawl(10*time.Second), []string{"a"})

		started := time.Now()

		s.expect(anyProxy, shop, slices.Repeat([]string{"a"}, 100)...)
		expectBetween(t, "time for 100 pages", time.Since(started), 0, 125*roundTrip)
		equal(t, "slowdowns", s.site("shop.example").Slowdowns, nil)
	})
}

func TestSignedInSessionIsRefusedOnItsOwnAddress(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusTeapot, http.StatusTooManyRequests} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inVirtualTime(t, "targets: [{target: shop.example, bans: [{status: 418}]}]", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if r.URL.Path == "/refused" {
						w.WriteHeader(status)
					}
				}, "a", "b")

				var got []string

				for _, path := range []string{"", "refused", ""} {
					result, _ := s.do("session=s:crawler-token", http.MethodGet, shop+path, "Cookie: login=1\r\n\r\n")
					got = append(got, result)
				}

				equal(t, "responses", got, []string{"a", fmt.Sprint(status), "a"})
				equal(t, "b was used", slices.ContainsFunc(s.takeVisits(), func(v visit) bool { return v.proxy == "b" }), false)
			})
		})
	}
}

func TestBanPageCountsAgainstTheProxyThatWasRedirected(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, bans: [{body: unusual traffic}]}]", func(t *testing.T, s *virtualSite) {
		var banned atomic.Value

		banned.Store("a")
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			switch {
			case r.URL.Path == "/captcha":
				_, _ = io.WriteString(w, "unusual traffic")
			case proxy == banned.Load():
				http.Redirect(w, r, "/captcha?continue="+r.URL.Path, http.StatusFound)
			}
		}, "a", "b", "c")

		started := time.Now()

		fetch(s.client(), http.MethodGet, shop, 6)
		expectBetween(t, "time", time.Since(started), 0, 10*time.Second)
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), []string{"a shop.example banned"})

		// The ban page is known now, so the next such redirect loses no page.
		banned.Store("b")
		equal(t, "results", s.crawl(3*time.Minute), []string{"c"})
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), []string{"a shop.example banned", "b shop.example banned"})
	})
}

func TestOrdinaryRedirectIsNotBlamedForAnotherProxysBan(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, bans: [{body: unusual traffic}]}]", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			switch {
			case proxy == "b":
				_, _ = io.WriteString(w, "unusual traffic")
			case r.URL.Path == "/old":
				http.Redirect(w, r, "/new", http.StatusMovedPermanently)
			}
		}, "a", "b", "c")

		pages := fetch(s.client(), http.MethodGet, shop+"old", 50)
		equal(t, "other pages than those through a and c", slices.DeleteFunc(pages, func(p string) bool { return p == "200 ns/a" || p == "200 ns/c" }), []string{})
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), []string{"b shop.example banned"})
	})
}

func TestRetriesCountAgainstTheBudget(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, perProxyPerMinute: 1}]", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesUntil(time.Now().Add(time.Hour), http.StatusForbidden), "a", "b", "c")
		equal(t, "response", s.get(anyProxy, ""), "403")

		latest := map[string]time.Time{}

		for _, v := range s.takeVisits() {
			if gap := v.at.Sub(latest[v.proxy]); gap < time.Minute {
				t.Errorf("proxy %s was used again after %s, want at least a minute", v.proxy, gap)
			}

			latest[v.proxy] = v.at
		}

		equal(t, "proxies that were tried", len(latest), 3)
	})
}

func TestPOSTIsRepeatedOnlyIfItIsBufferedAndGets429(t *testing.T) {
	for name, tt := range map[string]struct {
		status     int
		rest, want string
		requests   int
	}{
		"429":      {http.StatusTooManyRequests, withBody, "bodya", 2},
		"403":      {http.StatusForbidden, withBody, "403", 1},
		"503":      {http.StatusServiceUnavailable, withBody, "503", 1},
		"streamed": {http.StatusTooManyRequests, chunkedBody, "429", 1},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				var requests atomic.Int32

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					body := must(io.ReadAll(r.Body))

					if requests.Add(1) == 1 {
						w.WriteHeader(tt.status)
					}

					_, _ = w.Write(body)
				}, "a")

				got, _ := s.do(anyProxy, http.MethodPost, shop, tt.rest)
				equal(t, "response", got, tt.want)
				equal(t, "requests", len(s.takeVisits()), tt.requests)
			})
		})
	}
}

func TestBanIsTriedEarlyWhileNoOtherProxyIsUsable(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		const onlyA = "name=a:crawler-token"

		lifted := time.Now().Add(time.Minute)
		s.addProxies(10, refusesUntil(lifted, http.StatusForbidden), "a")
		s.addProxies(10, servesAll, "b")
		equal(t, "results", s.crawl(20*time.Second), []string{"b"})

		ban := must(s.api.ProxyDetails(t.Context(), "ns", "a")).Cooldowns
		equal(t, "cooldowns", s.cooldowns("a"), []string{"a shop.example banned"})

		s.takeVisits()
		s.crawl(10 * time.Second)
		equal(t, "a is tried while b serves", slices.ContainsFunc(s.takeVisits(), func(v visit) bool { return v.proxy == "a" }), false)

		page := make(chan string, 1)
		go func() { page <- s.get(onlyA, "") }()

		time.Sleep(time.Until(lifted) - time.Second)
		expectBetween(t, "early trials", len(s.takeVisits()), 1, 10)
		equal(t, "the ban after failed trials", must(s.api.ProxyDetails(t.Context(), "ns", "a")).Cooldowns, ban)
		equal(t, "page", <-page, "a")
		equal(t, "cooldowns", s.cooldowns("a"), nil)
	})
}

// limitAddresses returns a site that serves each address 2 requests a second, and counts its refusals.
func limitAddresses(refusals *atomic.Int32) siteHandler {
	var buckets sync.Map

	return func(w http.ResponseWriter, _ *http.Request, proxy string) {
		if bucket, _ := buckets.LoadOrStore(proxy, rate.NewLimiter(2, 5)); !bucket.(*rate.Limiter).Allow() {
			refusals.Add(1)
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}
}

func TestFindingIsShownUntilTheCooldownsAreCleared(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var cleared atomic.Bool

		limited := limitAddresses(new(atomic.Int32))
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
			if !cleared.Load() {
				limited(w, r, proxy)
			}
		}, "a")

		pages := slices.Repeat([]string{"a"}, 60)
		s.expect(anyProxy, shop, pages...)

		findings := s.site("shop.example").Findings
		if len(findings) != 1 {
			t.Fatalf("findings = %+v, want one", findings)
		}

		equal(t, "scope and status", fmt.Sprint(findings[0].Scope, " ", findings[0].Status), "address 429")
		expectBetween(t, "requests per minute", findings[0].PerMinute, 80, 160)

		cleared.Store(true)
		must(s.api.WithToken("operator-token").ClearCooldowns(t.Context(), "shop.example"))
		time.Sleep(3 * time.Second)
		equal(t, "findings after clearing", s.site("shop.example").Findings, nil)

		started := time.Now()

		s.expect(anyProxy, shop, pages...)
		expectBetween(t, "time for 60 pages", time.Since(started), 0, 70*roundTrip)
	})
}

func TestRequestWaitsOnlyWhileItCanBeServed(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, perMinute: 1}]", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, servesAll, "a")

		started := time.Now()

		s.expect(anyProxy, shop, "a", "a")
		expectBetween(t, "wait for the second turn", time.Since(started), time.Minute, time.Minute+2*time.Second)

		started = time.Now()

		s.replica(func(o *Options) { o.Wait = 5 * time.Second }).expect(anyProxy, shop, "503 budget_exceeded")
		expectBetween(t, "wait with --gateway-wait 5s", time.Since(started), 5*time.Second, 6*time.Second)
	})
}

func TestRefusedRequestWaitsForTwoMinutesOrUntilItsClientLeaves(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var refusing atomic.Bool

		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			if refusing.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}, "a")
		s.expect(anyProxy, shop, "a")
		refusing.Store(true)

		impatient := s.write(anyProxy, http.MethodGet, shop+"abandoned", "\r\n")
		time.Sleep(20 * time.Second)
		check(impatient.Close())
		time.Sleep(3 * time.Second)
		s.takeVisits()
		equal(t, "connections", s.gauge("fairlead_gateway_connections"), 0)
		equal(t, "waiting requests", s.gauge("fairlead_gateway_waiting_requests"), 0)
		time.Sleep(20 * time.Second)
		equal(t, "requests after the client left", len(s.takeVisits()), 0)

		started := time.Now()

		equal(t, "response", s.get(anyProxy, "patient"), "503")
		expectBetween(t, "wait", time.Since(started), slots.MaxTurnWait*2/3, slots.MaxTurnWait+time.Second)
	})
}

func TestGatewaysPaceThemselvesIfThePacersRoutesFail(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var refusals, calls atomic.Int32

		s.addProxies(10, limitAddresses(&refusals), "a", "b")

		api := httputil.NewSingleHostReverseProxy(must(url.Parse(s.gateway.options.APIURL)))
		api.Transport = s.network.transport(t)
		api.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}
		old := s.serve(func(w http.ResponseWriter, r *http.Request) {
			if slices.Contains([]string{reservation.PathPaceWait, reservation.PathPaceObserve, reservation.PathFindings}, r.URL.Path) {
				calls.Add(1)
				r.URL.Path = "/v1/gateway/unknown"
			}

			api.ServeHTTP(w, r)
		})

		var crawlers sync.WaitGroup

		for range 2 {
			g := s.replica(func(o *Options) {
				o.APIURL = old
				o.TurnWait = slots.MaxTurnWait
			})

			crawlers.Go(func() {
				for i := range 100 {
					got, _ := g.do(anyProxy, http.MethodGet, fmt.Sprint(shop, i), "\r\n")
					equal(t, "length of the page "+got, len(got), 1)
				}
			})
		}

		started := time.Now()

		crawlers.Wait()
		expectBetween(t, "time for 200 pages at 4 a second", time.Since(started), 45*time.Second, 100*time.Second)
		expectBetween(t, "refusals", refusals.Load(), 1, 100)

		// After a failure, each of the two gateways pauses its calls for 2.5 seconds.
		expectBetween(t, "calls to the failing routes", calls.Load(), 1, 2*int32(1+time.Since(started)/(2500*time.Millisecond)))
	})
}
