package console_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
)

func (s *sharedSite) expectPage(who, path, want, unwanted string) {
	s.t.Helper()
	body := s.send(who, true, route{pattern: "GET " + path}, "").Body.String()
	if !strings.Contains(body, want) || strings.Contains(body, unwanted) {
		s.t.Errorf("%s as %s: want %q and no %q in:\n%s", path, who, want, unwanted, body)
	}
}

func TestRefusalsAreShownOnlyToTheirTeam(t *testing.T) {
	s := newSharedSite(t)
	s.send("team-a", false, route{pattern: "PUT /v1/gateway/traffic/refused", body: `{"refusals":[
		{"host":"vendor","terms":{},"status":503,"reason":"no_match","cause":"at_capacity","message":"pr1vate <i>","count":7}]}`}, "")
	for _, path := range []string{"/", "/sites", "/sites/vendor", "/pools/team-a/vendor", "/clients?name=team-a"} {
		s.expectPage("team-a", path, "NAME --max-leases", "<i>")
		s.expectPage("team-b", path, "Fairlead", private)
	}
	s.expectPage("team-a", "/sites/vendor", "The gateway refused requests of team-a", "<i>")
	s.expectPage("read", "/clients?name=team-a", ">accepted<", "Only users who")
	s.expectPage("team-b", "/clients?name=team-a", "Only users who", "accepted")
}

func TestAdviceIsShownOnlyToItsTeamAndQuotesNoForgedText(t *testing.T) {
	s := newSharedSite(t)
	s.leaseOfTeamA()

	report := func(place string) int {
		body := `{"samples":[{"host":"vendor","proxy":"team-a/vendor","ok":20,"redirects":[{"to":"` + place + `","count":20}]}]}`

		return s.send("team-a", false, route{pattern: "PUT /v1/gateway/traffic/redirects", body: body}, "").Code
	}

	if status := report("/a'; reboot '"); status != http.StatusBadRequest {
		t.Errorf("status for a place with a quote = %d, want 400", status)
	}

	s.expectPage("team-a", "/sites/vendor", "Fairlead", `id="advice"`)
	report("/verify")
	s.expectPage("team-a", "/sites/vendor", "fairlead sites set vendor --ban-header &#39;location: /verify&#39;", "reboot")
	s.expectPage("team-b", "/sites/vendor", "Fairlead", "/verify")
}

func TestABannedOrUnavailableProxyIsNotShownAsFine(t *testing.T) {
	s := newSharedSite(t)
	s.expectPage("team-a", "/sites/vendor", ">OK<", "Cooling down")
	s.send("operator", false, route{pattern: "POST /v1/leases/{id}/report", body: `{"result":"banned"}`}, s.leaseOfTeamA())
	s.expectPage("team-a", "/proxies/team-a/vendor", "Active bans<dd>1<", "Recent bans")
	_, err := s.engine.StartCooldown(t.Context(), "uid-a", lease.AllTargets, time.Hour, "ann")
	check(t, err)
	s.expectPage("team-a", "/sites/vendor", "Cooling down", ">OK<")
}

func TestAnUnknownURLIsAPageForBrowsersOnly(t *testing.T) {
	s := newSharedSite(t)
	for _, test := range []struct {
		path, accept, contentType string
		status                    int
	}{
		{"/nonsense", "text/html,*/*", "text/html", http.StatusNotFound},
		{"/proxy/a/b", "text/html,*/*", "text/html", http.StatusNotFound},
		{"/nonsense", "*/*", "application/json", http.StatusNotFound},
		{"/v1/nonsense", "text/html,*/*", "application/json", http.StatusNotFound},
		{"/healthz", "text/html,*/*", "application/json", http.StatusOK},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, test.path, nil), httptest.NewRecorder()
		r.Header.Set("Accept", test.accept)
		r.Header.Set(access.TokenHeader, "read")
		s.handler.ServeHTTP(w, r)
		if got := w.Header().Get("Content-Type"); w.Code != test.status || !strings.HasPrefix(got, test.contentType) {
			t.Errorf("%+v: got %d %s", test, w.Code, got)
		}
	}
}
