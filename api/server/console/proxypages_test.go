package console_test

import (
	"net/http"
	"strings"
	"testing"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestPagesSayWhoSetACooldown(t *testing.T) {
	s := newSharedSite(t)

	s.expectPage("read", "/sites/"+private+".test", "set by ann", "Rate-limited</span>")
	s.expectPage("read", "/sites/"+private+".test", "Cooling down", "1 failing")
	s.expectPage("read", "/proxies", "Cooling down: "+private+".test, set by ann", "rate_limited")
}

func TestTheProxyTableSaysThatAnOperatorOnlyExtendedABan(t *testing.T) {
	w := newFormWorld(t)
	w.callAPI("POST /v1"+vendorProxy+`/cooldowns?setBy= {"target":"x.example","seconds":60,"strikes":1}`, nil)
	w.callAPI("POST /v1"+vendorProxy+`/cooldowns?setBy=ann {"target":"x.example","seconds":600}`, nil)

	const want = "Banned: x.example, extended by ann"
	if _, page := w.send(http.MethodGet, "/proxies", "", nil); !strings.Contains(page, want) {
		t.Errorf("want %q in:\n%s", want, page)
	}
}

func TestAPoolThatExcludesItsWholeListHasAWarning(t *testing.T) {
	_, pool := teamObjects("team-a", "uid-a", "all proxies of the list are excluded (1)")
	pool.Status.Conditions[0].Reason = crawl.ReasonAllExcluded

	page := newSite(t, pool).do("read", "GET /pools").Body.String()
	if !strings.Contains(page, `warn">Pool stalled`) || !strings.Contains(page, "are excluded") {
		t.Errorf("want a warning that the proxies are excluded:\n%s", page)
	}
}

func TestATokensPageOffersWhatTheUserMayDo(t *testing.T) {
	s := newSharedSite(t)

	s.expectPage("operator", "/clients?name=team-a", `href="/forms/revoke-token?name=team-a"`, "name=team-b")
	s.expectPage("operator", "/clients?name=unknown", "No token has this name", "revoke-token")
	s.expectPage("read", "/clients?name=team-a", `href="/leases?client=team-a"`, "/forms/")
	s.expectPage("read", "/pools/team-a/vendor", `href="/leases?pool=team-a/vendor"`, "fairlead connect")
}
