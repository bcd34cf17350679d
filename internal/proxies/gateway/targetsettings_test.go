package gateway

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestSubdomainsShareTheLimitOfTheirDomain(t *testing.T) {
	for first, second := range map[string]string{"pics.example": "a.b.pics.example", "img.pics.example": "pics.example"} {
		t.Run(first, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				w := newVirtualEnv(t, `targets: [{target: pics.example, includeSubdomains: true, perMinute: 0.1}, {target: own.pics.example, slowDown: true}]`)
				w.stub("a", 10)
				w.expect(anyProxy, "http://"+first+"/", "a")
				w.expectAfterWait(anyProxy, "http://"+second+"/", "503 budget_exceeded")
				w.expect(anyProxy, "http://epics.example/", "a", "a")
				w.expect(anyProxy, "http://own.pics.example/", "a", "a")
				equal(t, "notes", w.site(second).Notes(), []string{"Limits of pics.example and its subdomains: 0.1 requests per minute."})
			})
		})
	}
}

func TestRequireInterceptRefusesOpaqueTunnels(t *testing.T) {
	s := newSite(t, "targets: [{target: example.com, includeSubdomains: true, requireIntercept: true}]", func(http.ResponseWriter, *http.Request, string) {})
	for target, want := range map[string]string{"example.com:443": "403 intercept_required", "www.example.com:80": "403 intercept_required", "other.example:443": "200"} {
		got, _ := s.do(anyProxy, http.MethodConnect, target, "\r\n")
		equal(t, target, got, want)
	}
	for scheme, says := range map[string]string{"http": "requires the option intercept", "socks5": "not allowed"} {
		if _, err := s.client(scheme, "any").Get(secureShop); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: error = %v, want one that says %q", scheme, err, says)
		}
		equal(t, scheme+" with intercept", fetchPages(s.client(scheme, "intercept"), "page", 1), []string{"200"})
	}
}

func TestWWWSharesTheLimitsOfItsHost(t *testing.T) {
	const targets = `targets: [{target: shop.example, perMinute: 120}, {target: "*", bans: [{status: 418}]}]`

	inVirtualTime(t, targets, func(t *testing.T, s *virtualSite) {
		s.addProxies(10, servesAll, "a")

		started := time.Now()

		for range 10 {
			s.expect(anyProxy, shop, "a")
			s.expect(anyProxy, "http://www.shop.example/", "a")
		}

		expectBetween(t, "time for 20 requests", time.Since(started), 9*time.Second, 14*time.Second)
		equal(t, "ban rules of www", len(s.gateway.slots.Rules("www.shop.example").Bans), 1)
	})
}
