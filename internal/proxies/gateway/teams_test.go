package gateway

import (
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/sites"
)

// teamEnv is a gateway whose API has the tokens a, b and all. The proxies a1 and a2 are in the pool team-a/vendor,
// and b1 is in team-b/vendor.
type teamEnv struct {
	*testEnv

	apiURL string
	// moveA limits the token a to another namespace.
	moveA func(namespace string)
	// revokeAll empties the tokens file.
	revokeAll func()
	// backend holds the API's proxies.
	backend *testEnv
}

func newTeamEnv(t *testing.T) teamEnv { return newTeamEnvWith(t, "") }

func newTeamEnvWith(t *testing.T, targetsFile string) teamEnv {
	w, log, now := newTestEnv(t), slog.New(slog.DiscardHandler), clocktesting.NewFakeClock(time.Now())
	path := writeFile(t, "teams.yaml", "")
	moveA := func(namespace string) {
		check(os.WriteFile(path, fmt.Appendf(nil, `tokens:
- {name: a, sha256: "%x", scopes: [crawler, read], namespaces: [%s]}
- {name: b, sha256: "%x", scopes: [crawler, read], namespaces: [team-b]}
- {name: all, sha256: "%x", scopes: [crawler]}
`, sha256.Sum256([]byte("a")), namespace, sha256.Sum256([]byte("b")), sha256.Sum256([]byte("all"))), 0o600))
		now.Step(time.Second)
	}
	moveA("team-a")
	api := must(server.New(server.Options{
		Targets: must(sites.Open(writeFile(t, "targets.yaml", targetsFile), log, now)),
		Elector: w.elector, Secrets: w.secrets, Objects: w.secrets, Workflows: struct{ server.Signaller }{}, Log: log, Tokens: must(tokenstore.Open(path, "", log, now)),
	}))
	check(api.Watch(t.Context(), &w.proxies))
	for _, name := range []string{"a1", "a2", "b1"} {
		upstream := serve(t, func(rw http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodConnect {
				_, _ = io.WriteString(rw, name)
			}
		})
		w.add(name, upstream.URL, 5, func(p *crawl.Proxy) { p.Namespace, p.Spec.Attributes["pool"] = "team-"+name[:1], "vendor" })
	}
	apiURL := serve(t, api.ServeHTTP).URL
	revokeAll := func() {
		check(os.WriteFile(path, []byte("tokens: []"), 0o600))
		now.Step(time.Second)
	}
	return teamEnv{w.replica(func(o *Options) { o.APIURL, o.Statistics = apiURL, true }), apiURL, moveA, revokeAll, w}
}

func TestTeamsShareAGateway(t *testing.T) {
	w := newTeamEnv(t)
	for _, next := range []string{"a1", "a2", "a1", "a2"} {
		w.expect("pool=vendor:a", shop, next)
		w.expect("pool=vendor:b", shop, "b1")
	}
	w.expect("pool=team-b/vendor:all", shop, "b1", "b1")
	w.expect("pool!=team-a/vendor:all", shop, "b1", "b1")
	w.expect("pool=team-a/vendor:b", shop, "503 no_match")
	w.expect("name=a1:b", shop, "503 no_match")

	w.stop() // sends the statistics
	got := map[string]int64{}
	for _, token := range []string{"a", "b"} {
		api := must(client.New(client.Options{URL: w.apiURL, Token: token}))
		got[token] = must(api.Traffic(t.Context(), client.TrafficQuery{})).Total.Requests
	}
	equal(t, "requests that each team sees", got, map[string]int64{"a": 4, "b": 8})
}

func TestLimitingATokenClosesItsOtherTunnels(t *testing.T) {
	w := newTeamEnv(t)
	w.expect("any:a", shop, "a1")
	resp, tunnel := w.send("any:a", http.MethodConnect, "shop.example:443", "\r\n")
	equal(t, "status of the tunnel", resp.StatusCode, http.StatusOK)
	w.moveA("team-b")
	if _, err := io.Copy(io.Discard, tunnel); os.IsTimeout(err) {
		t.Fatal("the tunnel through team-a stayed open")
	}
	eventually.Until(t, "the token uses its new namespace", func() bool {
		got, _ := w.do("any:a", http.MethodGet, shop, "\r\n")
		return got == "b1"
	})
}
