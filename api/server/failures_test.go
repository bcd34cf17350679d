package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	apiclient "example.com/fairlead/api/client"
)

func TestFailuresAndBansStayInTheirNamespace(t *testing.T) {
	reader := func(name, namespaces string) string {
		return strings.Replace(crawlerIn(name, namespaces), "[crawler]", "[read]", 1)
	}
	w := newTeams(t, reader("reader-a", "team-a"), reader("reader-b", "team-b"), crawlerIn("x", "team-a"))
	var leased struct {
		LeaseID string
		Proxy   apiclient.Proxy
	}
	w.do(http.MethodPost, "/v1/leases", `{"target":"shop.test"}`, withBearer("x")).into(t, &leased)
	w.do(http.MethodPost, "/v1/leases/"+leased.LeaseID+"/report", `{"result":"banned"}`, withBearer("x"))
	const failure = `{"host":"shop.test","status":502,"reason":"upstream_failed","message":"a\u001b\nb","proxy":%q}`
	body := fmt.Sprintf(`{"failures":[`+failure+`,`+failure+`]}`, "team-a/"+leased.Proxy.Name, "team-b/not-leased")
	if r := w.do(http.MethodPut, "/v1/gateway/traffic/1", body, withBearer("x")); r.code != http.StatusNoContent {
		t.Fatalf("report: %d %s", r.code, r.text)
	}
	for token, want := range map[string]int{"reader-a": 1, "reader-b": 0} {
		var site apiclient.SiteDetails
		w.do(http.MethodGet, "/v1/sites/shop.test", "", withBearer(token)).into(t, &site)
		if len(site.Failures) != want || len(site.Bans) != want || want == 1 && site.Failures[0].Message != "a b" {
			t.Errorf("%s sees the failures %+v and the bans %+v, want %d of each", token, site.Failures, site.Bans, want)
		}
	}
}
