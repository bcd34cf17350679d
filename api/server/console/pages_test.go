package console_test

import (
	"net/http"
	"strings"
	"testing"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestEachPageHasItsOwnCharts(t *testing.T) {
	s := newSharedSite(t)

	for path, want := range map[string]string{
		"/": "Success rate", "/sites": "Bans and rate limits", "/sites/vendor": "Mean wait", "/pools/team-a/vendor": "Body bytes", "/proxies/team-a/vendor": "Mean latency",
	} {
		page := s.send("operator", true, route{pattern: "GET " + path}, "").Body.String()
		if n := strings.Count(page, "<figcaption>"); n != 2 || !strings.Contains(page, "<figcaption>"+want) {
			t.Errorf("%s has %d charts, want %q and one other", path, n, want)
		}
	}
}

func TestAPoolLeadsWithItsMembers(t *testing.T) {
	page := newSharedSite(t).send("operator", true, route{pattern: "GET /pools/team-a/vendor"}, "").Body.String()

	before, _, found := strings.Cut(page, `href="/proxies/team-a/vendor"`)
	if !found || strings.Contains(before, "<figure") || strings.Contains(before, `id="settings"`) {
		t.Errorf("the members are not first:\n%s", page)
	}
}

func TestAPoolHasOneStateOnEveryPage(t *testing.T) {
	s := newSharedSite(t)

	for _, path := range []string{"/", "/pools", "/pools/team-a/vendor"} {
		s.expectPage("team-a", path, "Pool stalled<", `warn">Failed<`)
	}
}

func TestProxiesWithOneExitAreFlagged(t *testing.T) {
	a, _ := teamObjects("team-a", "uid-a", private)
	b, _ := teamObjects("team-b", "uid-b", "own")
	a.Status.ExitIP = "203.0.113.10"
	b.Status.ExitIP = "203.0.113.10"
	s := newSharedSiteOf(t, []*crawl.Proxy{a, b})

	s.expectPage("read", "/proxies", "Same exit as team-b/vendor", "<i>")
	s.expectPage("read", "/proxies/team-b/vendor", "Same exit as team-a/vendor", "<i>")
	s.expectPage("team-a", "/proxies", ">203.0.113.10</a>", "team-b")
	s.expectPage("team-a", "/proxies/team-a/vendor", "203.0.113.10", "team-b")
}

func TestARefusalLinksToItsForm(t *testing.T) {
	s := newSharedSite(t)

	sent := s.send("team-a", false, route{pattern: "PUT /v1/gateway/traffic/refused", body: `{"refusals":[
		{"host":"vendor","terms":{},"status":503,"reason":"quota_exceeded","count":1},
		{"host":"vendor","terms":{},"status":503,"reason":"budget_exceeded","count":1}]}`}, "")
	if sent.Code >= http.StatusBadRequest {
		t.Fatal(sent.Body)
	}

	s.expectPage("operator", "/", `href="/forms/change-token?name=team-a"`, "tokens file")
	s.expectPage("operator", "/", `href="/sites#configured"`, "targets file")
	s.expectPage("read", "/", "Remedy", "/forms/")
}
