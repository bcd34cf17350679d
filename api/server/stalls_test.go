package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/status/attention"
)

// Outcomes as a gateway of 0.5.0 reports them. NOW stands for its clock.
const (
	served      = `"ok":1,"lastSuccess":NOW`
	tunneled    = `"tunnels":1,"lastTunnel":NOW`
	forbidden   = `"banned":1,"failingSince":NOW,"lastFailure":NOW,"failure":"banned"`
	unanswered  = `"failed":1,"failingSince":NOW,"lastFailure":NOW,"failure":"failed"`
	allCooling  = `"status":503,"reason":"no_match","cause":"cooldown"`
	allBusy     = `"status":503,"reason":"no_match","cause":"at_capacity"`
	badUserName = `"status":400,"reason":"invalid_options"`
)

// gatewayReports advances the clock by 10 s, and sends a batch with one request to host through each of the proxies.
// Without proxies, the outcome is the gateway's own refusal.
func (w *world) gatewayReports(host, outcome string, proxies ...string) {
	w.t.Helper()
	w.advance(10 * time.Second)
	var samples []string
	for _, name := range proxies {
		samples = append(samples, fmt.Sprintf(`{"host":%q,"proxy":"crawl/%s",%s}`, host, name, outcome))
	}
	body := `{"now":NOW,"samples":[` + strings.Join(samples, ",") + `]}`
	if len(proxies) == 0 {
		body = fmt.Sprintf(`{"now":NOW,"refusals":[{"host":%q,"terms":{},"count":1,%s}]}`, host, outcome)
	}
	now := fmt.Sprint(w.clock.Now().UnixNano())
	if r := w.do(http.MethodPut, "/v1/gateway/traffic/"+now, strings.ReplaceAll(body, "NOW", now)); r.code != http.StatusNoContent {
		w.t.Fatalf("send %s: %d %s", body, r.code, r.text)
	}
}

func (w *world) listedSites() (items []api.Attention) {
	w.t.Helper()
	var list struct{ Items []api.Attention }
	w.do(http.MethodGet, "/v1/attention", "").into(w.t, &list)
	for _, item := range list.Items {
		if item.Kind == "Site" {
			items = append(items, item)
		}
	}
	return items
}

// siteAlert returns what the notifications do with an alert about shop.example.
func (w *world) siteAlert() string {
	seen, _ := w.handler.Findings(w.t.Context())
	site := attention.Subject{Kind: "Site", Namespace: "crawl", Name: "shop.example"}
	switch findings := seen.Findings[site]; {
	case seen.Deleted(site):
		return "dropped"
	case len(findings) == 0 || findings[0].Silent:
		return "unchanged"
	case findings[0].Active:
		return "raised"
	}
	return "resolved"
}

func TestASiteThatServesNothingNeedsAttention(t *testing.T) {
	a := []string{"a"}
	for name, test := range map[string]struct {
		before, outcome string
		proxies         []string
		tries           int
		pause           time.Duration
		listed          bool
	}{
		"403 from the start":           {outcome: forbidden, proxies: a, tries: 13, listed: true},
		"every proxy is banned":        {outcome: allCooling, tries: 13, listed: true},
		"a site that went down":        {before: served, outcome: unanswered, proxies: a, tries: 13, listed: true},
		"tunnels that no longer open":  {before: tunneled, outcome: `"tunnelsFailed":1`, proxies: a, tries: 13, listed: true},
		"a crawl that ended badly":     {before: served, outcome: forbidden, proxies: a, tries: 12},
		"a few slow tries":             {before: served, outcome: forbidden, proxies: a, tries: 9, pause: time.Minute},
		"an hourly request":            {before: served, outcome: forbidden, proxies: a, tries: 13, pause: 50 * time.Minute},
		"a mistyped host":              {outcome: unanswered, proxies: a, tries: 30},
		"long tunnels fill every slot": {before: tunneled, outcome: allBusy, tries: 30},
		"a client's mistake":           {before: served, outcome: badUserName, tries: 30},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, proxy("a"))
			if test.before != "" {
				w.gatewayReports("shop.example", test.before, "a")
			}
			for range test.tries {
				w.gatewayReports("shop.example", test.outcome, test.proxies...)
				w.advance(test.pause)
			}
			w.advance(3 * time.Minute)
			if items := w.listedSites(); len(items) > 0 != test.listed {
				t.Errorf("items = %+v, want listed = %t", items, test.listed)
			}
		})
	}
}

func TestClientsThatReportOnlyFailuresCauseNoSiteAlert(t *testing.T) {
	w := newWorld(t, proxy("a"))
	id := w.lease(`{"target":"shop.example"}`)
	for range 20 {
		w.advance(10 * time.Second)
		w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"rate_limited"}`)
	}
	if items := w.listedSites(); len(items) > 0 {
		t.Errorf("items = %+v, want none", items)
	}
}

func TestASiteAlertLastsFromTheOnsetUntilTheSiteServes(t *testing.T) {
	w := newWorld(t, proxy("a"))
	expect := func(when, want string) {
		t.Helper()
		if got := w.siteAlert(); got != want {
			t.Fatalf("%s: the alert is %s, want %s", when, got, want)
		}
	}
	refuse := func() {
		w.gatewayReports("shop.example", forbidden, "a")
		for range 20 {
			w.gatewayReports("shop.example", allCooling)
		}
	}
	w.gatewayReports("shop.example", served, "a")
	refuse()
	want := []api.Attention{{
		Type: "site-failing", Severity: api.SeverityFailure, Title: "Site serves nothing", Kind: "Site", Namespace: "crawl", Name: "shop.example",
		Message: "all 21 attempts since 2026-03-01 12:00:20 UTC have failed", Since: start.Add(20 * time.Second),
		Retry: "with the next request", Remedy: "`fairlead sites shop.example` shows the causes", Page: "/sites/shop.example",
	}}
	if diff := cmp.Diff(want, w.listedSites()); diff != "" {
		t.Errorf("items (-want +got):\n%s", diff)
	}
	expect("after the refusals", "raised")

	w.build()
	expect("after a restart", "unchanged")
	w.gatewayReports("shop.example", allCooling)
	expect("after a restart and a refusal", "unchanged")
	w.gatewayReports("shop.example", served, "a")
	expect("after a success", "resolved")

	refuse()
	w.advance(30 * time.Minute)
	w.gatewayReports("shop.example", forbidden, "a")
	expect("after the crawler backed off", "raised")
	w.advance(time.Hour)
	expect("after the crawler gave up", "dropped")
}

func TestTheSuccessRateIncludesRequestsThatGotNoProxy(t *testing.T) {
	w := newWorld(t, proxy("a"))
	for host, test := range map[string]struct {
		outcomes []string
		want     string
	}{
		"requests.example": {[]string{served}, "0.25 true"},
		"refused.example":  {nil, "0 true"},
		"tunnels.example":  {[]string{tunneled}, "0 false"},
		"mixed.example":    {[]string{served, tunneled, tunneled}, "0.5 true"},
	} {
		for _, outcome := range test.outcomes {
			w.gatewayReports(host, outcome, "a")
		}
		// The 502 is already counted as its failed attempts.
		for _, refusal := range []string{allCooling, allBusy, `"status":499,"reason":"client_gone"`, badUserName, `"status":502,"reason":"upstream_failed"`} {
			w.gatewayReports(host, refusal)
		}
		var site api.SiteDetails
		w.do(http.MethodGet, "/v1/sites/"+host, "").into(t, &site)
		if got := fmt.Sprint(site.SuccessRate()); got != test.want {
			t.Errorf("%s: success rate = %s, want %s", host, got, test.want)
		}
	}
}
