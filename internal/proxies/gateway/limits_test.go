package gateway

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func (w *testEnv) site(host string) client.SiteDetails {
	return must(w.api.WithToken("operator-token").Site(w.t.Context(), host, client.SiteQuery{}))
}

// fetchPages fetches n different pages below a path, and returns their statuses.
func fetchPages(c *http.Client, path string, n int) (statuses []string) {
	for i := range n {
		status, _, _ := strings.Cut(fetch(c, "GET", fmt.Sprint(secureShop, path, i), 1)[0], " ")
		statuses = append(statuses, status)
	}
	return statuses
}

func TestPerMinuteHoldsAcrossGatewaysAndTheLeaseAPI(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, `targets: [{target: "*", perMinute: 0.1}, {target: free.example, slowDown: true}]`, func(o *Options) { o.Statistics = true })
		w.stub("a", 10)
		w.expect(anyProxy, shop, "a")
		w.expectAfterWait(anyProxy, shop, "503 budget_exceeded")

		_, err := w.api.Acquire(t.Context(), client.Request{Target: "shop.example"})
		if want := "target shop.example is at its perMinute limit"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("lease API: got %v, want %q", err, want)
		}
		w.expect(anyProxy, "http://free.example/", "a", "a")

		w.send(anyProxy, http.MethodConnect, "other.example:443", "\r\n")
		eventually.Until(t, "the site's page mentions the tunnel", func() bool { return len(w.site("other.example").Notes()) == 2 })
		equal(t, "limit", w.site("other.example").Notes()[0], "Limits of *: 0.1 requests per minute.")
	})
}

func TestMaxConcurrentQueuesRequestsOfAllGateways(t *testing.T) {
	w := newTestEnvWith(t, `targets: [{target: "*.example", maxConcurrent: 1}]`)
	arrived, finish := make(chan string, 2), make(chan struct{})
	w.add("a", serve(t, func(_ http.ResponseWriter, r *http.Request) {
		arrived <- r.Host
		<-finish
	}).URL, 10)
	w.write(anyProxy, http.MethodGet, shop, "\r\n")
	equal(t, "first", <-arrived, "shop.example")
	second := w.replica(func(*Options) {}).write(anyProxy, http.MethodGet, "http://img.example/", "\r\n")
	eventually.Until(t, "the second request waits", func() bool { return w.queued() == 1 })
	equal(t, "concurrent requests", len(arrived), 0)
	close(finish)
	equal(t, "second", must(http.ReadResponse(bufio.NewReader(second), nil)).StatusCode, http.StatusOK)
}

func TestIdleTunnelDoesNotHoldALimitedSite(t *testing.T) {
	for _, host := range []string{"shop.example", "img.shop.example"} {
		t.Run(host, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, "targets: [{target: shop.example, includeSubdomains: true, maxConcurrent: 1}]")
				// Without a body, the tunnel carries no byte after the clock has advanced.
				w.add("a", w.serveRaw(always("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")), 10)
				w.send(anyProxy, http.MethodConnect, host+":443", "\r\n")
				w.clock.Step(6 * time.Second)
				w.expect(anyProxy, shop, "")
			})
		})
	}
}

func TestRetryAfterIsHonoured(t *testing.T) {
	for name, tt := range map[string]struct {
		settings string
		status   int
		requests int32
		paused   bool
		// By default, no address cools down unless another is served, so that a trial can test the wait.
		cooldowns int
	}{
		// The first address also gets a control.
		"429 from several addresses": {"retryAfter: proxy", http.StatusTooManyRequests, 4, true, 0},
		"503 from several addresses": {"retryAfter: proxy", http.StatusServiceUnavailable, 4, true, 0},
		"for the whole site":         {"retryAfter: site", http.StatusTooManyRequests, 1, true, 1},
		"without slowdowns":          {"slowDown: false", http.StatusTooManyRequests, 4, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32

			var limited atomic.Bool

			s := newSite(t, "targets: [{target: example.com, "+tt.settings+"}]", func(w http.ResponseWriter, _ *http.Request, _ string) {
				if !limited.Load() {
					return
				}

				requests.Add(1)
				w.Header().Set("Retry-After", "3600")
				w.WriteHeader(tt.status)
			})
			fetchPages(s.client("http", "intercept"), "before", 3)
			limited.Store(true)
			equal(t, "status", fetchPages(s.client("http", "intercept"), "", 1), []string{fmt.Sprint(tt.status)})
			equal(t, "requests", requests.Load(), tt.requests)
			equal(t, "cooldowns", len(s.cooldowns("a", "b", "c")), tt.cooldowns)

			// The gateway publishes every second, so an earlier finding may date from between the attempts.
			eventually.Until(t, "the finding has every refusal", func() bool {
				findings := s.site("example.com").Findings

				return len(findings) > 0 && findings[0].Refusals == int(tt.requests)
			})

			site := s.site("example.com")
			equal(t, "paused", time.Until(site.Findings[0].PausedUntil) > 50*time.Minute, tt.paused)
			equal(t, "direct leases are paused", len(site.Slowdowns) == 1 && time.Until(site.Slowdowns[0].Next) > 50*time.Minute, tt.paused)
		})
	}
}

func TestFallbackPoolServesOnlyWhatTheFirstCannot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "targets: [{target: rationed.example, perProxyPerMinute: 1}, {target: paced.example, perMinute: 6000}]")
		for _, name := range []string{"own", "a-vendor"} {
			w.add(name, w.serve(func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, name) }), 2,
				func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = name })
		}
		const login, session = "pool=own>a-vendor:crawler-token", "pool=ns/own>a-vendor,session=s:crawler-token"
		w.expect("pool=own|a-vendor:crawler-token", shop, "a-vendor", "own")
		w.expect(login, "http://paced.example/", "own", "own", "own")
		w.expect(login, "http://rationed.example/", "own", "a-vendor")
		w.expect(session, shop, "own")
		header := w.expect(login, shop, "own", "own", "own")

		check(w.api.Report(t.Context(), header.Get(headerLease), client.Report{Result: client.Banned}))
		w.expect(login, shop, "a-vendor", "a-vendor")
		w.expect(session, shop, "a-vendor")
		w.expect(login, "http://other.example/", "own", "own")
		must(w.api.WithToken("operator-token").ClearCooldowns(t.Context(), "shop.example"))
		w.expect(login, shop, "own", "own")
		w.expect(session, shop, "a-vendor")

		var leased []string
		for range 3 {
			l := must(w.api.Acquire(t.Context(), client.Request{Pools: []string{"own", "a-vendor"}}))
			t.Cleanup(func() { _ = l.Close(t.Context()) })
			leased = append(leased, l.Proxy().Name)
		}
		equal(t, "leases without a wait", leased, []string{"own", "own", "a-vendor"})
		w.replica(func(o *Options) { o.Wait = 4 * time.Second }).expect(login, shop, "a-vendor")
		w.expect("pool=own>:crawler-token", shop, "400 invalid_options")
	})
}

func TestFallbackPoolServesARequestThatALargePoolFails(t *testing.T) {
	for name, status := range map[string]int{"banned": http.StatusForbidden, "rate-limited": http.StatusTooManyRequests, "out of credit": http.StatusProxyAuthRequired} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, "")
				var failing atomic.Bool

				own := w.serve(func(rw http.ResponseWriter, _ *http.Request) {
					if !failing.Load() {
						return
					}

					if status == http.StatusTooManyRequests {
						rw.Header().Set("Retry-After", "600")
					}
					rw.WriteHeader(status)
				})
				for i := range 6 {
					w.add(fmt.Sprint("own-", i), own, 10, func(p *crawl.Proxy) { p.Spec.Attributes["pool"] = "own" })
				}
				w.stub("vendor", 10)
				const login = "pool=own>test,intercept:crawler-token"
				w.expect(login, shop, "", "", "", "", "", "")
				failing.Store(true)
				w.expect(login, shop, "vendor", "vendor", "vendor", "vendor")
				equal(t, "slowdowns", w.site("shop.example").Slowdowns, nil)
			})
		})
	}
}

// curl and browsers accept a negative serial number, which Go rejects without the setting in go.mod.
func TestCertificateWithANegativeSerialNumberIsParsed(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	check(err)
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7fabcdef)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, public, private))
	parsed := must(x509.ParseCertificate(bytes.Replace(der, []byte{0x7f, 0xab, 0xcd, 0xef}, []byte{0x80, 0xab, 0xcd, 0xef}, 1)))
	equal(t, "sign", parsed.SerialNumber.Sign(), -1)
}
