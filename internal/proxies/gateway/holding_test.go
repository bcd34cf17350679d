package gateway

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/pacing"
)

// promptly is how soon a client gets a refusal that there is no reason to hold.
const promptly = pacing.HoldPrompt + time.Second

var tenProxies = []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}

// getWith is like get for a request with one header, and returns "ok" for any page.
func (s *virtualSite) getWith(login, path, header string) (result string, took time.Duration) {
	started := time.Now()

	result, _ = s.do(login, http.MethodGet, shop+path, header+"\r\n\r\n")
	if len(result) == 1 {
		result = "ok"
	}

	return result, time.Since(started)
}

// refusesAfter returns a site that serves n requests, and then refuses all for the given time.
func refusesAfter(n int64, status int, d time.Duration) siteHandler {
	var requests, until atomic.Int64

	return func(w http.ResponseWriter, _ *http.Request, _ string) {
		if requests.Add(1) == n+1 {
			until.Store(time.Now().Add(d).UnixNano())
		}

		if time.Now().UnixNano() < until.Load() {
			w.WriteHeader(status)
		}
	}
}

func TestExpiredLoginReachesItsClient(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		used := map[string]int{}

		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			used[r.Header.Get("Cookie")]++
			if used[r.Header.Get("Cookie")] > 30 {
				w.WriteHeader(http.StatusForbidden)
			}
		}, tenProxies...)

		started := time.Now()
		logins := 0

		for page := 0; page < 200 && !t.Failed(); {
			got, took := s.getWith(anyProxy, fmt.Sprint("orders/", page), fmt.Sprint("Cookie: login=", logins))
			expectBetween(t, "time of a request", took, 0, promptly)

			if got == "403" {
				logins++
			} else {
				page++
			}
		}

		equal(t, "logins", logins, 6)
		expectBetween(t, "time of the crawl", time.Since(started), 0, 250*roundTrip+promptly)
	})
}

func TestRefusalWithoutAReasonToWaitIsDelivered(t *testing.T) {
	for name, tt := range map[string]struct {
		method, rest string
		delay        time.Duration
		// These bound the attempts of the first request, and of each later one.
		first, later int
	}{
		"a refused User-Agent": {http.MethodGet, "\r\n", 0, 4, 4},
		"slow refusals":        {http.MethodGet, "\r\n", 800 * time.Millisecond, 3, 3},
		"no credit":            {http.MethodPost, "Authorization: Bearer k\r\n" + withBody, 0, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
					time.Sleep(tt.delay)
					w.WriteHeader(http.StatusTooManyRequests)
				}, tenProxies...)

				attempts := tt.first

				for range 10 {
					started := time.Now()
					got, _ := s.do(anyProxy, tt.method, shop, tt.rest)

					equal(t, "response", got, "429")
					expectBetween(t, "time", time.Since(started), 0, promptly)
					expectBetween(t, "attempts", len(s.takeVisits()), 1, attempts)

					attempts = tt.later
				}
			})
		})
	}
}

// A crawl with cookies or queries has no control.
func TestBlockIsWaitedOutWithoutAControl(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesAfter(10, status, time.Minute), "a", "b", "c")

				for page := range 20 {
					got, _ := s.getWith(anyProxy, fmt.Sprint("search?page=", page), "Cookie: visitor=1")
					equal(t, "page", got, "ok")
				}
			})
		})
	}
}

func TestEachRequestIsSentOnceWhenTheBudgetIsSpent(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(3, http.StatusTooManyRequests, time.Hour), "a", "b", "c")
		s.crawl(2 * time.Minute)
		s.takeVisits()

		started := time.Now()

		for page := range 20 {
			equal(t, "response", s.get(anyProxy, fmt.Sprint(page)), "429")
		}

		equal(t, "requests", len(s.takeVisits()), 20)
		expectBetween(t, "time", time.Since(started), 0, 25*roundTrip)
	})
}

func TestClientIsAnsweredBeforeItsTimeout(t *testing.T) {
	const timeout = 10 * time.Second

	for name, tt := range map[string]struct {
		targets, login string
		hangsUp        bool
		refusals       []string
	}{
		"stated": {"", "timeout-10s:crawler-token", false, []string{"429", "429 budget_exceeded"}},
		"shown":  {"", anyProxy, true, []string{"429", "429 budget_exceeded"}},
		"under a set limit": {
			"targets: [{target: shop.example, perMinute: 1}]", "timeout-10s:crawler-token", false, []string{"429", "503 budget_exceeded"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesAfter(1, http.StatusTooManyRequests, time.Minute), "a", "b", "c")
				s.get(tt.login, "0")

				if tt.hangsUp {
					conn := s.write(tt.login, http.MethodGet, shop+"1", "\r\n")
					time.Sleep(timeout)
					check(conn.Close())
				}

				for page := range 3 {
					started := time.Now()
					got, header := s.do(tt.login, http.MethodGet, fmt.Sprint(shop, page+2), "\r\n")

					equal(t, got+" is a refusal", slices.Contains(tt.refusals, got), true)
					equal(t, "it has Retry-After", header.Get("Retry-After") != "", true)
					expectBetween(t, "time", time.Since(started), 0, timeout-roundTrip)
				}
			})
		})
	}
}

func TestAttributeNamedTimeoutStillSelects(t *testing.T) {
	l := must(parseLogin("timeout=10s", "token"))

	equal(t, "timeout", l.timeout, 0)
	equal(t, "selected values", fmt.Sprint(l.selection.AnyOf["timeout"]), "[10s]")
}

func TestAnotherProgramsTimeoutCostsNoPage(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(1, http.StatusTooManyRequests, time.Minute), "a", "b", "c")
		s.get(anyProxy, "0")

		conn := s.write(anyProxy, http.MethodGet, shop+"1", "User-Agent: curl\r\n\r\n")
		time.Sleep(5 * time.Second)
		check(conn.Close())

		got, _ := s.getWith(anyProxy, "2", "User-Agent: Scrapy")
		equal(t, "page", got, "ok")
	})
}

// Such a refusal may be an expired login or a forbidden page, so the client gets the first ones. Uneven limits look
// most like forbidden pages; that row has its recorded loss.
func TestLimitThatLooksPersonalCostsOnlyItsFirstPages(t *testing.T) {
	const visitor = "Cookie: visitor=1\r\n\r\n"

	for name, tt := range map[string]struct {
		method, path, rest string
		status, clients    int
		maxLost            int32
		// spread is how many more pages the last address gets than the first.
		spread int32
	}{
		"one directory":    {http.MethodGet, "items/%[1]d", visitor, http.StatusForbidden, 16, 1, 0},
		"many directories": {http.MethodGet, "item%[1]d/", visitor, http.StatusForbidden, 16, 1, 0},
		"uneven limits":    {http.MethodGet, "items/%[1]d", visitor, http.StatusForbidden, 16, 11, 2},
		"a new directory":  {http.MethodGet, "part%[2]d/%[1]d", visitor, http.StatusForbidden, 1, 6, 0},
		"queries":          {http.MethodGet, "search?page=%[1]d", "\r\n", http.StatusForbidden, 1, 2, 0},
		"POSTs with a key": {http.MethodPost, "graphql?id=%[1]d", "X-Api-Key: k\r\n" + withBody, http.StatusTooManyRequests, 1, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				var (
					windows    sync.Map
					clients    sync.WaitGroup
					next, lost atomic.Int32
				)

				// The first address gets 6 pages in 20 s.
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					// Requests that leave a pause together must not reach their limits at the same instant.
					time.Sleep(time.Duration(crc32.ChecksumIEEE([]byte(r.RequestURI)) % 100_000))

					limit := 6 + tt.spread*int32(proxy[0]-'a')/9

					if used, _ := windows.LoadOrStore(fmt.Sprint(proxy, time.Now().Unix()/20), new(atomic.Int32)); used.(*atomic.Int32).Add(1) > limit {
						w.WriteHeader(tt.status)
					}
				}, tenProxies...)

				for range tt.clients {
					// The scheduler would order clients that start at the same instant, and so decide which addresses reach their
					// limit first.
					time.Sleep(roundTrip / 17)
					clients.Go(func() {
						for n := next.Add(1); n <= 150; n = next.Add(1) {
							if got, _ := s.do(anyProxy, tt.method, shop+fmt.Sprintf(tt.path, n, (n-1)/60), tt.rest); len(got) > 1 {
								lost.Add(1)
							}
						}
					})
				}

				clients.Wait()
				t.Logf("lost %d pages in %d requests", lost.Load(), len(s.takeVisits()))
				expectBetween(t, "lost pages", lost.Load(), 0, tt.maxLost)
			})
		})
	}
}

func TestForbiddenPagesCostACrawlWithoutAControlNoOtherPage(t *testing.T) {
	for _, proxies := range []int{1, 10} {
		t.Run(fmt.Sprint(proxies, " proxies"), func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				var (
					clients      sync.WaitGroup
					next, served atomic.Int32
				)

				// The pages 050 to 059 are forbidden.
				s.addProxies(100, func(w http.ResponseWriter, r *http.Request, _ string) {
					if strings.HasPrefix(r.URL.Path, "/05") {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				}, tenProxies[:proxies]...)

				for range 16 {
					time.Sleep(roundTrip / 17)
					clients.Go(func() {
						for n := next.Add(1); n <= 150; n = next.Add(1) {
							if got, _ := s.getWith("timeout-5s:crawler-token", fmt.Sprintf("%03d", n), "Cookie: visitor=1"); got == "ok" {
								served.Add(1)
							}
						}
					})
				}

				clients.Wait()
				equal(t, "pages", served.Load(), 140)
			})
		})
	}
}
