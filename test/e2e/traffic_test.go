//go:build verify

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// served counts the pages that a site served to an address, and those that it refused.
type served struct{ Pages, Refused int64 }

// counted holds the gateway's counts for an address. It tells bans from rate limits, which the site answers alike.
type counted struct{ Pages, Banned, RateLimited int64 }

// log returns the site's own counts by address.
func (s *shop) log() map[string]served {
	s.mu.Lock()
	defer s.mu.Unlock()

	return maps.Clone(s.counts)
}

func (s *stack) hostOf(site string) string {
	u, err := url.Parse(site)
	if err != nil {
		s.t.Fatal(err)
	}
	return u.Hostname()
}

// checkStatistics compares `fairlead sites` and the access log with the site's own counts. Without interception
// the gateway cannot see responses, so it counts each request as one tunnel and none as refused.
func (s *stack) checkStatistics(host string, site *shop, intercepted bool) {
	want := site.log()
	for address, n := range want {
		if !intercepted {
			want[address] = served{Pages: n.Pages + n.Refused}
		}
	}
	eventually.Sees(s.t, "the statistics match the log of "+host, time.Minute, func() (bool, string) {
		var details client.SiteDetails
		if err := json.Unmarshal([]byte(s.fairlead("sites", host, "-o", "json")), &details); err != nil {
			s.t.Fatal(err)
		}

		got := map[string]served{}
		byResult := map[string]counted{}

		for _, p := range details.Proxies {
			got[p.ExitIP] = served{p.Succeeded + p.Tunnels, p.Requests - p.Succeeded}
			byResult[p.ExitIP] = counted{Pages: p.Succeeded + p.Tunnels, Banned: p.Banned, RateLimited: p.RateLimited}
		}

		diff := cmp.Diff(want, got) + cmp.Diff(byResult, s.accessLog(host))

		return diff == "", diff
	})

	if n := s.accessLog(host)[site.banned]; site.banned != "" && n.Banned == 0 {
		s.t.Errorf("the banned address has the counts %+v, want at least one ban", n)
	}
}

func (s *stack) accessLogFile() string { return filepath.Join(s.dir, "access.log") }

func (s *stack) accessLog(host string) map[string]counted {
	text, err := os.ReadFile(s.accessLogFile())
	if err != nil {
		s.t.Fatal(err)
	}

	log := map[string]counted{}

	for line := range strings.Lines(string(text)) {
		var e struct{ Event, ExitIP, Host, Result string }
		if json.Unmarshal([]byte(line), &e) != nil || e.Host != host || e.Event != "request" && e.Event != "tunnel" { // the last line may be incomplete
			continue
		}
		n := log[e.ExitIP]

		switch e.Result {
		case "banned":
			n.Banned++
		case "rate_limited":
			n.RateLimited++
		default:
			n.Pages++
		}

		log[e.ExitIP] = n
	}
	return log
}

// crawlUntilBanned lifts the site's limit, and requests pages until the gateway has reported the banned address and has
// returned to those that were only limited. A short crawl ends before the probes that tell the two apart.
func (s *stack) crawlUntilBanned(t *testing.T, siteURL string, site *shop) {
	c := newKeepAliveClient(t, s.gatewayURL("any,intercept"), []string{filepath.Join(s.dir, "gateway-ca.crt")})

	site.liftLimit()
	eventually.Sees(t, "the site's ban is reported", time.Minute, func() (bool, string) {
		c.wantPages(siteURL, 1)

		var details client.SiteDetails

		_, body := s.request(http.MethodGet, "/v1/sites/"+s.hostOf(siteURL), "")
		if err := json.Unmarshal(body, &details); err != nil {
			t.Fatal(err)
		}

		return len(details.Bans) == 1 && details.Bans[0].ExitIP == site.banned && site.refusesOnlyBanned(), string(body)
	})
}

// findBannedProxy navigates in the console from the overview to the proxy that site has banned.
func (s *stack) findBannedProxy(b *browser, host string, site *shop) {
	name := s.members("demo", "{.metadata.name}")[slices.Index(s.members("demo", "{.status.ip}"), site.banned)]
	b.open(s.loginLink(), "Proxies that are unavailable or cooling down", name, "Banned: ", "Success rate")
	b.checkLayout("overview-traffic")
	b.click(`nav [href="/sites"]`, host, "default/"+name, "A tunnel is one connection")
	b.checkLayout("sites")
	b.click(fmt.Sprintf(`[href^="/sites/%s?"]`, host), "1 failing", "Banned", "since", "cooldown ends")
	b.checkLayout("site")

	logged := s.accessLog(host)

	want := map[string]string{}
	for address, n := range site.log() {
		want[address] = fmt.Sprint("OK ", n.Pages+n.Refused, " ", logged[address].Banned, " ", logged[address].RateLimited)
	}
	want[site.banned] = strings.Replace(want[site.banned], "OK", "Banned", 1)
	got := browse(b, chromedp.Evaluate[map[string]string](`Object.fromEntries([...document.querySelectorAll("#proxies tbody tr")].map(row =>
		[row.querySelector(".name").innerText, [row.querySelector(".badge").innerText.trim(), row.cells[2].innerText.trim(),
			Number(row.cells[4].innerText), Number(row.cells[5].innerText)].join(" ")]))`))
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("state, requests, bans and rate limits by address (-logs +page):\n%s", diff)
	}
	b.click("#proxies .name", name, "Cooldowns", "Mean latency")
	b.click("#day", "Bars are per 60 minutes")
	b.checkLayout("proxy-traffic")
	b.open(s.http+"/proxies?q="+host, "1–1 of 1", name)
	b.checkLayout("proxies-cooldown")
	if out := s.fairlead("status", "--cooling-down-for", host); !strings.Contains(out, name) || !strings.Contains(out, "(banned)") || !strings.Contains(out, "of 1.") {
		s.t.Errorf("want only %s:\n%s", name, out)
	}
	if out := s.fairlead("traffic", "--proxy", name); !strings.Contains(out, "total") {
		s.t.Errorf("traffic of %s:\n%s", name, out)
	}
}

// managePoolsInConsole scales the pool "demo", and imports its proxies as if they were a vendor's list.
func (s *stack) managePoolsInConsole(b *browser, proxies int) {
	b.open(s.http+"/pools/default/demo", "Requests and tunnels", "Scale the pool")
	b.checkLayout("pool-traffic")
	b.fill("replicas", fmt.Sprint(proxies+1))
	b.click("#scale", "Scaling requested", fmt.Sprint(proxies+1, " Ready"))

	addresses := s.members("demo", "{.status.ip}:{.status.port}")
	b.open(s.http+"/pools", "Import a list")
	b.click("#import", "Or a file")
	b.fill("name", "pasted")
	b.fill("list", addresses[0]+":user:c4nary\n"+addresses[1]+"\n192.0.2.1:0:user:c4nary")
	b.click("#preview", "Creates the pool", "Skipped line 3")
	b.checkLayout("import")
	if html := browse(b, chromedp.Evaluate[string](`document.body.outerHTML`)); strings.Contains(html, "c4nary") {
		s.t.Errorf("the preview shows a password:\n%s", html)
	}
	b.fill("attributes", "kind=test")
	b.click("#import", "nothing was imported")
	b.click("#import", "List imported", "2 Ready", "kind: test", "List last read\njust now")
	b.checkLayout("pool-list")

	s.fairlead("pool", "scale", "demo", fmt.Sprint(proxies))
	eventually.Sees(s.t, "the pools are listed", time.Minute, func() (bool, string) {
		out := s.fairlead("pool", "ls")
		return strings.Contains(out, fmt.Sprintf("%d/%[1]d", proxies)) && strings.Contains(out, "secret pasted-list") && strings.Contains(out, "s ago"), out
	})
}
