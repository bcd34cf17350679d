package gateway

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

// refusesPage returns a site that serves every page but /refused.
func refusesPage(status int, retryAfter, body string) siteHandler {
	return func(w http.ResponseWriter, r *http.Request, _ string) {
		if r.URL.Path == "/refused" {
			w.Header().Set("Retry-After", retryAfter)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
}

func TestOnePagesLongWaitHoldsUpNoOther(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesPage(http.StatusServiceUnavailable, "3600", ""), "a", "b", "c")
		s.crawl(time.Second)

		equal(t, "the page", s.get(anyProxy, "refused"), "503")
		equal(t, "cooldowns", s.cooldowns("a", "b", "c"), nil)
		equal(t, "other pages", s.crawl(time.Second), []string{"a", "b", "c"})
	})
}

func TestLongWaitForSeveralPagesPausesTheSite(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		}, "a", "b", "c", "d", "e", "f", "g", "h")

		for page := range 5 {
			s.get(anyProxy, fmt.Sprint(page))
		}

		// The first page tries up to three addresses. Each other page is sent once, as a trial.
		expectBetween(t, "requests", len(s.takeVisits()), 5, 7)
		time.Sleep(2 * publishEvery)
		equal(t, "the site is shown as paused", s.isPaused(), true)
	})
}

func TestOneAccountsWaitHoldsUpNoOtherSession(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesPage(http.StatusTooManyRequests, "3600", ""), "a")

		got, _ := s.do("session=one:crawler-token", http.MethodGet, shop+"refused", "Cookie: login=1\r\n\r\n")
		equal(t, "the account's request", got, "429")
		equal(t, "its attempts", len(s.takeVisits()), 1)
		equal(t, "another session", s.get("session=two:crawler-token", ""), "a")
	})
}

func TestLargeRefusalDoesNotWaitForItsOwnSlot(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(1, refusesPage(http.StatusForbidden, "0", strings.Repeat("x", 2*maxSetAside)), "a")
		s.crawl(time.Second)

		started := time.Now()

		equal(t, "the page", s.get(anyProxy, "refused"), "403")
		expectBetween(t, "time", time.Since(started), 0, 5*time.Second)
	})
}

func TestPageIsPassedToTheNextPoolOnce(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		const login = "pool=own>vendor:crawler-token"

		var first, second atomic.Int32

		own := s.serve(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/refused") {
				first.Add(1)
			}

			time.Sleep(roundTrip)
			refusesPage(http.StatusForbidden, "0", "")(w, r, "")
		})
		broken := s.serve(func(http.ResponseWriter, *http.Request) {
			second.Add(1)
			panic(http.ErrAbortHandler)
		})

		s.add("a", own, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "own" })
		s.add("b", broken, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "vendor" })
		s.get(login, "")

		equal(t, "the page", s.get(login, "refused"), "403")
		equal(t, "attempts in the first pool", first.Load(), 5)
		equal(t, "attempts in the second pool", second.Load(), 1)
	})
}

func TestRefusalIsNotPassedOnForAPOSTThatWasSentAgain(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var first sync.Once

		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			refused := false
			first.Do(func() { refused = true })

			if !refused {
				panic(http.ErrAbortHandler)
			}

			w.WriteHeader(http.StatusTooManyRequests)
		}, "a", "b")

		got, _ := s.do(anyProxy, http.MethodPost, shop, "Content-Length: 1\r\n\r\nx")
		equal(t, "response", got, "502 upstream_failed")
	})
}

func TestSignedInSessionLeavesALastingBanPageBetweenRequests(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, bans: [{status: 418}]}]", func(t *testing.T, s *virtualSite) {
		from := time.Now().Add(10 * time.Second)
		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, proxy string) {
			if proxy == "a" && time.Now().After(from) {
				w.WriteHeader(http.StatusTeapot)
			}
		}, "a", "b")

		const login = "session=s:crawler-token"

		equal(t, "before signing in", s.get(login, ""), "a")
		time.Sleep(time.Until(from) + time.Second)

		got, _ := s.do(login, http.MethodGet, shop+"cart", "Cookie: login=1\r\n\r\n")
		equal(t, "the signed-in request", got, "418")
		equal(t, "it went through b", slices.ContainsFunc(s.takeVisits(), func(v visit) bool { return v.proxy == "b" }), false)
		expectBetween(t, "its wait", time.Since(from), time.Minute, slots.MaxTurnWait+5*time.Second)
		equal(t, "the next request", s.get(login, ""), "b")
	})
}

func TestLimitOfOneSectionSparesTheOthers(t *testing.T) {
	for name, request := range map[string]struct{ path, header string }{"endpoint": {"search?q=1", ""}, "key": {"items/1", "X-Api-Key: free\r\n"}} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				limiter := rate.NewLimiter(1, 2)
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if (r.URL.Path == "/search" || r.Header.Get("X-Api-Key") == "free") && !limiter.Allow() {
						w.WriteHeader(http.StatusTooManyRequests)
					}
				}, "a", "b", "c")

				var limited sync.WaitGroup

				limited.Go(func() {
					for range 60 {
						got, _ := s.do(anyProxy, http.MethodGet, shop+request.path, request.header+"\r\n")
						equal(t, "length of a limited page", len(got), 1)
					}
				})

				var started time.Time

				for page := range 400 {
					// Finding the section takes a varying number of refusals.
					if page == 200 {
						started = time.Now()
					}

					got, _ := s.do(anyProxy, http.MethodGet, fmt.Sprint(shop, "items/", page+2), "X-Api-Key: paid\r\n\r\n")
					equal(t, "length of another page", len(got), 1)
				}

				expectBetween(t, "time for the last 200 other pages", time.Since(started), 0, 300*roundTrip)
				limited.Wait()
			})
		})
	}
}

func TestBlockIsWaitedOutInAnyForm(t *testing.T) {
	for name, refuse := range map[string]func(http.ResponseWriter){
		"a site's own status": func(w http.ResponseWriter) { w.WriteHeader(430) },
		"a proxy that cannot connect": func(w http.ResponseWriter) {
			w.Header().Set("X-Squid-Error", "ERR_CONNECT_FAIL 111")
			w.WriteHeader(http.StatusServiceUnavailable)
		},
		"a closed connection": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				from := time.Now().Add(5 * time.Second)
				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if since := time.Since(from); since > 0 && since < 20*time.Second || r.URL.Path == "/broken" {
						refuse(w)
					}
				}, "a", "b", "c")
				equal(t, "results", s.crawl(time.Minute), []string{"a", "b", "c"})

				started := time.Now()

				equal(t, "a page that is always refused was served", len(s.get(anyProxy, "broken")) == 1, false)
				expectBetween(t, "its time", time.Since(started), 0, 20*time.Second)
			})
		})
	}
}
