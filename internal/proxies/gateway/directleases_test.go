package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

// leasedPool returns the pool of a direct lease for the shop, or else the error.
func (s *virtualSite) leasedPool(r client.Request) string {
	r.Target = "shop.example"

	l, err := s.api.Acquire(s.t.Context(), r)
	if err != nil {
		return err.Error()
	}

	check(l.Close(s.t.Context()))

	return l.Proxy().Attributes["pool"]
}

func (s *virtualSite) clearShop() int {
	return must(s.api.WithToken("operator-token").ClearCooldowns(s.t.Context(), "shop.example"))
}

func TestAnnouncedPauseStopsOnlyTheLeasesOfItsPool(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAccount("600"), "a", "b", "c")
		s.add("v", "http://127.0.0.1:1", 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "vendor" })

		own := client.Request{Selector: map[string]string{"pool": "test"}}
		session := client.Request{Pools: []string{"test", "vendor"}, Session: "s"}
		equal(t, "the session's pool", s.leasedPool(session), "test")

		for page, account := range []string{"paid", "paid", "paid", "spent", "spent"} {
			s.get("pool=test,"+tenSeconds, fmt.Sprint(page, "?account=", account))
		}

		time.Sleep(2 * publishEvery)

		for _, r := range []client.Request{own, session} {
			if got := s.leasedPool(r); !strings.Contains(got, "target shop.example asked pool test to wait") {
				t.Errorf("lease for %+v = %q, want a refusal with the pool and the cause", r, got)
			}
		}

		started := time.Now()

		equal(t, "the other pool", s.leasedPool(client.Request{Selector: map[string]string{"pool": "vendor"}}), "vendor")
		equal(t, "any pool", s.leasedPool(client.Request{}), "vendor")
		equal(t, "fallback", s.leasedPool(client.Request{Pools: session.Pools, Wait: time.Minute}), "vendor")
		expectBetween(t, "time", time.Since(started), 0, time.Second)

		equal(t, "cleared", s.clearShop(), 1)
		equal(t, "the first pool afterwards", s.leasedPool(own), "test")
	})
}

func TestInferredPauseStopsNoLease(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(3, http.StatusTooManyRequests, time.Hour), "a", "b", "c")
		s.expect(tenSeconds, shop, "a", "b", "c", "429")
		equal(t, "the site is paused", s.isPaused(), true)

		for range 3 {
			equal(t, "lease", s.leasedPool(client.Request{}), "test")
		}

		equal(t, "cleared", s.clearShop(), 1)
	})
}

func TestBansDuringAnInferredPauseDoNotOutlastIt(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(3, http.StatusTooManyRequests, time.Hour), "a", "b", "c")
		s.expect(tenSeconds, shop, "a", "b", "c", "429")
		equal(t, "the site is paused", s.isPaused(), true)

		for range 3 {
			l := must(s.api.Acquire(t.Context(), client.Request{Target: "shop.example"}))
			check(l.Report(t.Context(), client.Report{Result: client.Banned}))
			check(l.Close(t.Context()))
		}

		time.Sleep(time.Minute)
		equal(t, "lease", s.leasedPool(client.Request{}), "test")
	})
}

func TestLeaseSitsOutAnAnnouncedPauseOnItsFirstPool(t *testing.T) {
	for name, tt := range map[string]struct {
		targets string
		pools   []string
		least   time.Duration
	}{
		"the pause is short for the lease": {"", []string{"test", "vendor"}, 25*time.Second - 2*publishEvery - roundTrip},
		"the wait concerns all addresses":  {"targets: [{target: shop.example, retryAfter: site}]", []string{"vendor"}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesAccount("25"), "a", "b", "c")
				s.add("v", "http://127.0.0.1:1", 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "vendor" })

				for page, account := range []string{"paid", "paid", "paid", "spent", "spent"} {
					s.get("pool=test,"+tenSeconds, fmt.Sprint(page, "?account=", account))
				}

				time.Sleep(2 * publishEvery)

				started := time.Now()

				equal(t, "pool", s.leasedPool(client.Request{Pools: tt.pools, Wait: time.Minute}), tt.pools[0])
				expectBetween(t, "time", time.Since(started), tt.least, 30*time.Second)
			})
		})
	}
}

func TestLeaseStatesTheRestOfAWaitAfterTheCrawlHasEnded(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAccount("600"), "a", "b")

		for page, account := range []string{"paid", "paid", "spent", "spent"} {
			s.get(tenSeconds, fmt.Sprint(page, "?account=", account))
		}

		for _, left := range []time.Duration{400 * time.Second, 200 * time.Second} {
			time.Sleep(200 * time.Second)

			_, err := s.api.Acquire(t.Context(), client.Request{Target: "shop.example"})

			refusal, ok := errors.AsType[*client.Error](err)
			if !ok {
				t.Fatalf("lease with %s of the wait left: %v, want a refusal", left, err)
			}

			expectBetween(t, "time to retry", refusal.RetryAfter, left-10*time.Second, left+2*time.Second)
		}

		time.Sleep(202 * time.Second)
		equal(t, "lease after the wait", s.leasedPool(client.Request{}), "test")
	})
}

func TestLeasesResumeIfAWaitProvesOverstated(t *testing.T) {
	for _, seconds := range []string{"600", "60"} {
		for _, gateways := range []int{1, 2} {
			t.Run(fmt.Sprint(seconds, " seconds, ", gateways, " gateways"), func(t *testing.T) {
				inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
					s.addProxies(10, refusesAccount(seconds), "a", "b", "c")

					if gateways > 1 {
						s.replica(func(o *Options) { o.TurnWait = slots.MaxTurnWait }).do(tenSeconds, http.MethodGet, shop, "\r\n")
					}

					for page, account := range []string{"paid", "paid", "paid", "spent", "spent"} {
						s.get(tenSeconds, fmt.Sprint(page, "?account=", account))
					}

					time.Sleep(2 * publishEvery)

					if got := s.leasedPool(client.Request{}); !strings.Contains(got, "asked pool test to wait") {
						t.Fatalf("lease = %q, want a refusal", got)
					}

					equal(t, "length of the proxy's name", len(s.get(tenSeconds, "6?account=paid")), 1)
					time.Sleep(2 * publishEvery)
					equal(t, "lease", s.leasedPool(client.Request{}), "test")
				})
			})
		}
	}
}

func TestLeasesResumeIfAnotherSectionIsServedLater(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAccount("600"), "a", "b")

		for page, account := range []string{"paid", "paid", "spent", "spent"} {
			s.get(tenSeconds, fmt.Sprint("items/", page, "?account=", account))
		}

		time.Sleep(2 * time.Minute)

		for page := range 10 {
			equal(t, "length of the proxy's name", len(s.get(tenSeconds, fmt.Sprint("news/", page))), 1)
		}

		time.Sleep(2 * publishEvery)
		equal(t, "lease", s.leasedPool(client.Request{}), "test")
	})
}

func TestAnAPIThatLacksAFieldIsNamedAsTooOld(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.stub("a", 10)

		g := s.replica(func(o *Options) { o.APIURL = s.apiWithout([]string{`"conceal"`}) })
		(&linked{testEnv: g}).expectRefusal(anyProxy, shop, "api_unavailable: fairlead gateway: the lease API is more than one release older than this gateway; upgrade the API")
	})
}

// apiWithout returns the URL of an API that does not know the given fields.
func (s *virtualSite) apiWithout(fields []string) string {
	api := httputil.NewSingleHostReverseProxy(must(url.Parse(s.gateway.options.APIURL)))
	api.Transport = s.network.transport(s.t)
	api.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}

	return s.serve(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the API refuses a truncated body
		for _, field := range fields {
			body = bytes.ReplaceAll(body, []byte(field), []byte(`"unknown"`))
		}

		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
		api.ServeHTTP(w, r)
	})
}
