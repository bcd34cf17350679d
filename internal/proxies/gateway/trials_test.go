package gateway

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/internal/proxies/gateway/slots"
)

// refusesAccount returns a site that asks the pages of the account "spent" to wait, and serves all others.
func refusesAccount(seconds string) siteHandler {
	return func(w http.ResponseWriter, r *http.Request, _ string) {
		if r.URL.Query().Get("account") == "spent" {
			w.Header().Set("Retry-After", seconds)
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}
}

func TestUntriedRequestsTestAWaitOneAtATime(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, asksToWait(http.StatusTooManyRequests, "600"), "a", "b", "c")
		s.get(tenSeconds, "items/1")
		s.get(tenSeconds, "items/2")
		s.takeVisits()

		var clients sync.WaitGroup

		for page := range 8 {
			clients.Go(func() { equal(t, "response", s.get(tenSeconds, fmt.Sprint("items/1", page)), "429") })
		}

		clients.Wait()

		visits := s.takeVisits()
		equal(t, "requests", len(visits), 8)

		for i := 1; i < len(visits); i++ {
			expectBetween(t, "time between two requests", visits[i].at.Sub(visits[i-1].at), roundTrip, time.Second)
		}
	})
}

func TestWaitForEveryPageIsSeldomDisturbed(t *testing.T) {
	for seconds, want := range map[string]int{"100": 4, "600": 50} {
		t.Run(seconds, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, asksToWait(http.StatusTooManyRequests, seconds), "a", "b", "c")
				s.get(tenSeconds, "items/1")
				s.get(tenSeconds, "items/2")
				s.takeVisits()

				for page, until := 3, time.Now().Add(90*time.Second); time.Now().Before(until); page++ {
					s.get(tenSeconds, fmt.Sprint("items/", page))
				}

				expectBetween(t, "requests", len(s.takeVisits()), 1, want)
			})
		})
	}
}

func TestWaitForOneAccountCostsTheOtherNoPage(t *testing.T) {
	for name, tt := range map[string]struct {
		seconds  string
		gateways int
	}{
		"ten minutes":  {"600", 1},
		"one minute":   {"60", 1},
		"two gateways": {"600", 2},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesAccount(tt.seconds), "a", "b", "c")

				gateways := []*testEnv{s.testEnv}
				if tt.gateways > 1 {
					gateways = append(gateways, s.replica(func(o *Options) { o.TurnWait = slots.MaxTurnWait }))
				}

				started := time.Now()

				for page := range 40 {
					g := gateways[page%len(gateways)]
					served, _ := g.do(tenSeconds, http.MethodGet, fmt.Sprint(shop, page, "?account=paid"), "\r\n")
					refused, _ := g.do(tenSeconds, http.MethodGet, fmt.Sprint(shop, page, "?account=spent"), "\r\n")

					equal(t, "length of the proxy's name in "+served, len(served), 1)
					equal(t, "response for the spent account", refused[:3], "429")
				}

				expectBetween(t, "time", time.Since(started), 0, 30*time.Second)
			})
		})
	}
}

func TestPageThatBypassesALimitCostsFewRefusals(t *testing.T) {
	for name, tt := range map[string]struct {
		status int
		age    string
		want   int
	}{
		"a redirect":        {http.StatusMovedPermanently, "0", 12},
		"a cached page":     {http.StatusOK, "40", 12},
		"an unlimited page": {http.StatusOK, "0", 45},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				limited := asksToWait(http.StatusTooManyRequests, "100")

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, proxy string) {
					if r.URL.Path != "/items/4" {
						limited(w, r, proxy)

						return
					}

					w.Header().Set("Age", tt.age)
					w.WriteHeader(tt.status)
				}, "a")

				for page, until := 0, time.Now().Add(80*time.Second); time.Now().Before(until); page++ {
					s.get(tenSeconds, fmt.Sprint("items/", page))
				}

				expectBetween(t, "requests", len(s.takeVisits()), 5, tt.want)
			})
		})
	}
}

func TestLimitThatOverstatesItsWaitIsLearned(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		const pages = 300

		bucket := rate.NewLimiter(4, 5)

		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			if !bucket.Allow() {
				w.Header().Set("Retry-After", "300")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}, "a", "b", "c")

		var lost int

		for page := range pages {
			if got := s.get(tenSeconds, fmt.Sprint("items/", page)); len(got) > 1 {
				lost++
			}
		}

		expectBetween(t, "lost pages", lost, 0, 10)
		expectBetween(t, "requests", len(s.takeVisits()), pages, pages*4/3)
	})
}
