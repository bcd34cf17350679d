package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/api/client"
)

func TestOnlyAPublicPageIsReplayed(t *testing.T) {
	for name, tt := range map[string]struct {
		targets, query, request, response string
		replayed                          bool
	}{
		"public":         {replayed: true},
		"from a script":  {request: "Origin: http://shop.example", replayed: true},
		"query":          {query: "?cursor=a"},
		"cookie":         {request: "Cookie: login=1"},
		"key":            {request: "X-Api-Key: k"},
		"unknown header": {request: "X-Customer: 7"},
		"private":        {response: "Cache-Control: max-age=0, Private"},
		"not stored":     {response: "Cache-Control: no-store"},
		"sets a cookie":  {response: "Set-Cookie: cart=1"},
		"turned off":     {targets: "targets: [{target: shop.example, replay: false}]"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, tt.targets, func(t *testing.T, s *virtualSite) {
				served := 0

				s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
					if r.URL.Path != "/api/next" {
						w.WriteHeader(http.StatusForbidden)

						return
					}

					served++

					name, value, _ := strings.Cut(cmp.Or(tt.response, "Server: test"), ": ")
					w.Header().Set(name, value)
				}, "a", "b", "c")

				for batch := range 5 {
					header := cmp.Or(tt.request, "Accept: */*")
					next, _ := s.getWith(anyProxy, "api/next"+tt.query, header)
					record, took := s.getWith(anyProxy, fmt.Sprint("api/records/", batch), header)

					equal(t, "responses", next+" "+record, "ok 403")
					expectBetween(t, "time of the forbidden page", took, 0, promptly)
				}

				equal(t, "replayed", served > 5, tt.replayed)
			})
		})
	}
}

func TestTrafficListsReplaysApart(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.Statistics = true })
	w.add("a", serve(t, func(rw http.ResponseWriter, r *http.Request) { refusesPage(http.StatusForbidden, "0", "")(rw, r, "") }).URL, 5)
	w.expect(anyProxy, shop, "")
	w.expect(anyProxy, shop+"refused", "403")
	w.stop() // sends the last batch

	runs := must(w.api.WithToken("operator-token").Traffic(t.Context(), client.TrafficQuery{})).Runs
	if len(runs) != 1 || runs[0].Name != replayRun {
		t.Errorf("runs = %+v, want only %s", runs, replayRun)
	}
}

func TestSiteWithADirectoryForEachPageHasAControl(t *testing.T) {
	const before = 800

	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(before, http.StatusForbidden, 30*time.Second), "a", "b", "c")

		for page := range before + 5 {
			got, _ := s.getWith(anyProxy, fmt.Sprint("item", page, "/"), "Accept: */*")
			equal(t, "page", got, "ok")
		}
	})
}
