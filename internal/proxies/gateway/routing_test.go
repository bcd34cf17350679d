package gateway

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	routedTargets = `targets:
- {target: cdn.example, pool: cheap}
- {target: video.example, pool: "empty>cheap"}
- {target: paid.example, pool: residential}
- {target: lost.example, pool: missing}
- {target: ads.example, includeSubdomains: true, block: true}
- {target: ok.ads.example, block: false}`
	cdn     = "http://cdn.example/"
	browser = "pool=residential,country=de,session=cart:crawler-token"
)

// newRoutedEnv has the pool cheap without countries, and the pool residential with two.
func newRoutedEnv(t *testing.T, edits ...func(*Options)) *testEnv {
	w := newTestEnvWith(t, routedTargets, edits...)
	for name, attributes := range map[string]map[string]string{
		"cheap1": {"pool": "cheap"}, "cheap2": {"pool": "cheap"},
		"de1": {"pool": "residential", "country": "de"}, "de2": {"pool": "residential", "country": "de"}, "at1": {"pool": "residential", "country": "at"},
	} {
		upstream := serve(t, func(rw http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(rw, name) })
		w.add(name, upstream.URL, 10, func(p *crawl.Proxy) { p.Spec.Attributes = attributes })
	}
	return w
}

func TestATargetsPoolReplacesTheLogins(t *testing.T) {
	w := newRoutedEnv(t)
	w.expect("pool=residential,country=de:crawler-token", cdn, "cheap1", "cheap2", "cheap1")
	w.expect("pool=residential:crawler-token", "http://lost.example/", "503 no_match")
	for _, login := range []string{anyProxy, "pool!=cheap:crawler-token", "pool=a|b:crawler-token", "pool=a>b,country=de:crawler-token"} {
		for _, target := range []string{cdn, "http://video.example/"} {
			if got, _ := w.do(login, http.MethodGet, target, "\r\n"); !strings.HasPrefix(got, "cheap") {
				t.Errorf("%s as %s: got %q, want a cheap proxy", target, login, got)
			}
		}
	}
}

func TestOptionsRemainUnlessTheyDescribeAnotherPool(t *testing.T) {
	w := newRoutedEnv(t)
	for _, options := range []string{"country=at", "country!=de", "pool=residential,country=at", "pool=ns/residential,country=at", "pool=cheap>residential,country=at", "pool=cheap|residential,country=at"} {
		w.expect(options+":crawler-token", "http://paid.example/", "at1", "at1", "at1")
	}
}

func TestASessionHasOneAddressInEachPool(t *testing.T) {
	w := newRoutedEnv(t)
	// The routed host comes first, so that it would bind the session if it could.
	image, _ := w.do(browser, http.MethodGet, cdn, "\r\n")
	page, _ := w.do(browser, http.MethodGet, shop, "\r\n")
	if !strings.HasPrefix(image, "cheap") || !strings.HasPrefix(page, "de") {
		t.Fatalf("the image came through %q and the page through %q", image, page)
	}
	// One connection carries all of them.
	c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(must(url.Parse("http://" + browser + "@" + w.address)))}}
	defer c.CloseIdleConnections()
	for range 2 {
		equal(t, "image", fetch(c, "GET", cdn, 1), []string{"200 ns/" + image})
		equal(t, "page", fetch(c, "GET", shop, 1), []string{"200 ns/" + page})
		equal(t, "tracker", fetch(c, "GET", "http://ads.example/", 1), []string{"403  blocked"})
		equal(t, "host that is routed to the login's pool", fetch(c, "GET", "http://paid.example/", 1), []string{"200 ns/" + page})
	}
	w.expect("pool=residential,session="+strings.Repeat("x", 253)+":crawler-token", cdn, map[string]string{"cheap1": "cheap2", "cheap2": "cheap1"}[image])

	check(w.api.ReportSession(t.Context(), "cart", client.Report{Result: client.Banned, Target: "cdn.example"}))
	equal(t, "cooldowns", w.cooldowns(image, page), []string{image + " cdn.example banned"})
}

func TestTunnelsUseTheTargetsPool(t *testing.T) {
	s := newSite(t, "targets: [{target: example.com, pool: test}]", func(http.ResponseWriter, *http.Request, string) {})
	s.trust.RootCAs.AddCert(s.server.Certificate())
	for _, scheme := range []string{"http", "socks5"} {
		for _, user := range []string{"pool=other,session=cart", "pool=other,session=cart,intercept"} {
			equal(t, scheme+" as "+user, fetchPages(s.client(scheme, user), "page", 2), []string{"200", "200"})
		}
	}
}

func TestATargetsPoolGrantsNoOtherNamespace(t *testing.T) {
	w := newTeamEnvWith(t, "targets: [{target: cdn.example, pool: team-a/vendor}, {target: shop.example, pool: vendor}]")
	w.expect("any:a", cdn, "a1")
	w.expect("any:b", cdn, "503 no_match")
	w.expect("any:b", shop, "b1", "b1")
}

func TestABlockedHostIsRefusedWithoutAProxyOrAFailure(t *testing.T) {
	w := newRoutedEnv(t, func(o *Options) { o.Statistics = true })
	w.expect("any:wrong", "http://ads.example/", "407 unauthorized")
	w.expect(anyProxy, "http://pixel.ads.example/", "403 blocked")
	for _, tt := range []struct{ login, method, target, rest string }{
		{anyProxy, http.MethodPost, "http://ads.example/", "Content-Length: 2\r\n\r\nhi"},
		{anyProxy, http.MethodConnect, "ads.example:443", "\r\n"},
		{"intercept:crawler-token", http.MethodConnect, "ADS.example.:443", "\r\n"},
	} {
		got, _ := w.do(tt.login, tt.method, tt.target, tt.rest)
		equal(t, tt.method+" as "+tt.login, got, "403 blocked")
	}
	viaSOCKS := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(must(url.Parse("socks5://" + anyProxy + "@" + w.address)))}}
	if _, err := viaSOCKS.Get("http://ads.example/"); err == nil || !strings.Contains(err.Error(), "not allowed") {
		t.Errorf("SOCKS: error = %v, want one that says not allowed", err)
	}
	equal(t, "orders", w.calls.Load(), 0)
	w.expect("country=at:crawler-token", "http://ok.ads.example/", "at1")

	w.stop() // sends the statistics
	for _, host := range []string{"ads.example", "pixel.ads.example"} {
		site := w.site(host)
		equal(t, "counts of "+host, site.TrafficCounts, client.TrafficCounts{})
		equal(t, "failures of "+host, site.Failures, nil)
	}
}

// A client that resolves names itself reveals the host only inside the tunnel.
func TestInterceptedRequestsToABlockedHostAreRefused(t *testing.T) {
	s := newSite(t, "targets: [{target: example.com, block: true}]", func(http.ResponseWriter, *http.Request, string) {})
	s.trust.ServerName = "example.com"
	equal(t, "responses", fetch(s.client("socks5", "intercept"), "GET", "https://127.0.0.9/", 2), []string{"403  blocked", "403  blocked"})
	equal(t, "upstream connections", s.tunnels.Load(), 0)
}

func TestANewBlockClosesOpenTunnels(t *testing.T) {
	s := newSite(t, "targets: []", nameProxy)
	tunnel := s.openOpaque(anyProxy)
	equal(t, "page", tunnel.get(), "a")
	check(os.WriteFile(s.targetsFile, []byte("targets: [{target: example.com, block: true}]"), 0o600))
	eventually.Until(t, "the tunnel is closed", func() bool {
		s.elector.SetBudgets(nil) // as the API does after a reload
		return tunnel.get() == "closed"
	})
}
