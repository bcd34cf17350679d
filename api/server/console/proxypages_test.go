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

func TestTheProxyTableSaysWhoSetTheExpiryOfABan(t *testing.T) {
	const (
		reported = `?setBy= {"target":"x.example","seconds":60,"strikes":1}`
		extended = `?setBy=ann {"target":"x.example","seconds":600}`
		created  = `?setBy=ann {"target":"x.example","seconds":600,"strikes":1}`
		want     = "Banned: x.example, expiry set by ann"
	)

	for _, requests := range [][]string{{reported, extended}, {created}} {
		w := newFormWorld(t)
		for _, request := range requests {
			w.callAPI("POST /v1"+vendorProxy+"/cooldowns"+request, nil)
		}

		if _, page := w.send(http.MethodGet, "/proxies", "", nil); !strings.Contains(page, want) {
			t.Errorf("after %q, want %q in:\n%s", requests, want, page)
		}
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
