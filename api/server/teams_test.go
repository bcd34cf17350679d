package server_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/traffic"
)

// teams is a world with one proxy of the pool vendor in each of the namespaces team-a and team-b. The value of each
// token is its name.
type teams struct {
	*world

	tokens string
}

func newTeams(t *testing.T, entries ...string) teams {
	t.Helper()
	in := func(namespace string) func(*crawl.Proxy) {
		return func(p *crawl.Proxy) {
			p.Namespace, p.Spec.MaxLeases, p.Spec.Attributes = namespace, 1, map[string]string{"pool": "vendor"}
		}
	}
	w := teams{newWorld(t, proxy("a", in("team-a")), proxy("b", in("team-b"))), filepath.Join(t.TempDir(), "tokens.yaml")}
	writeTokens(t, w.tokens, entries...)
	w.restart()
	return w
}

func (w teams) restart() {
	w.options.Tokens = tokenstore.WithSessions(w.openTokens(w.tokens), namedSessions{})
	w.build()
}

func crawlerIn(name, namespaces string) string {
	if namespaces != "" {
		namespaces = ", namespaces: [" + namespaces + "]"
	}
	return fmt.Sprintf("- {name: %s, sha256: '%x', scopes: [crawler]%s}\n", name, sha256.Sum256([]byte(name)), namespaces)
}

// namedSessions accepts "session.NAME" as a person with that name and the crawler scope.
type namedSessions struct{}

func (namedSessions) Session(token string) (string, []access.Scope, bool) {
	name, ok := strings.CutPrefix(token, "session.")
	return name, []access.Scope{access.ScopeCrawler}, ok
}

func (namedSessions) Limits(string) (string, access.Limits, bool) {
	return "1", access.LimitTo(nil), true
}

// holders lists the active leases as "client proxy".
func (w teams) holders() (all []string) {
	w.t.Helper()
	leases, err := w.engine().List(w.t.Context(), func(string) bool { return true })
	if err != nil {
		w.t.Fatal(err)
	}
	for _, l := range leases {
		all = append(all, l.Client+" "+l.Proxy.Key)
	}
	return all
}

func (w teams) wantHolders(want ...string) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.holders()); diff != "" {
		w.t.Errorf("active leases (-want +got):\n%s", diff)
	}
}

func TestPoolIsSelectedByNamespace(t *testing.T) {
	w := newTeams(t, crawlerIn("all", ""), crawlerIn("b", "team-b"))
	for _, tt := range []struct{ token, terms, want string }{
		{"all", `"selector":{"pool":"team-b/vendor"}`, "team-b/b"},
		{"all", `"anyOf":{"pool":["other","Team-B/vendor"]}`, "team-b/b"},
		{"all", `"noneOf":{"pool":["team-a/vendor"]}`, "team-b/b"},
		{"all", `"selector":{"pool":"team-c/vendor"}`, ""},
		{"b", `"selector":{"pool":"vendor"}`, "team-b/b"},
		{"b", `"selector":{"pool":"team-a/vendor"}`, ""},
		{"b", `"selector":{"\u0003namespaces":"team-a"}`, ""},
	} {
		got := ""
		if r := w.acquire("{"+tt.terms+"}", withBearer(tt.token)); r.code == http.StatusCreated {
			got = strings.Fields(w.holders()[0])[1]
			w.do(http.MethodDelete, fmt.Sprint("/v1/leases/", r.field(t, "leaseID")), "", withBearer(tt.token))
		}
		if got != tt.want {
			t.Errorf("%s with %s leased %q, want %q", tt.token, tt.terms, got, tt.want)
		}
	}
}

func TestDemandCountsForOneTeamsPool(t *testing.T) {
	w := newTeams(t, crawlerIn("b", "team-b"))
	w.lease(`{}`, withBearer("b"))
	replies := w.startWaiting(`{"selector":{"pool":"vendor"},"waitSeconds":1}`, withBearer("b"))

	got := []lease.Usage{w.engine().UsageBy("team-a", "pool")["vendor"], w.engine().UsageBy("team-b", "pool")["vendor"]}
	if diff := cmp.Diff([]lease.Usage{{Capacity: 1}, {Capacity: 1, Active: 1, Used: 1, Waiting: 1}}, got); diff != "" {
		t.Error(diff)
	}
	w.advance(time.Second)
	awaitReply(t, replies)
}

func TestRemovingATokenEndsItsLeases(t *testing.T) {
	w := newTeams(t, crawlerIn("old", ""), crawlerIn("new", ""))
	w.lease(`{"session":"s"}`, withBearer("old"))
	w.lease(`{}`, withBearer("old"))
	replies := w.startWaiting(`{"waitSeconds":60}`, withBearer("old"))
	writeTokens(t, w.tokens, crawlerIn("new", ""))
	w.advance(time.Second)
	w.do(http.MethodGet, "/v1/leases", "", withBearer("new"))
	if r := awaitReply(t, replies); r.code != http.StatusUnauthorized {
		t.Errorf("the waiting request of the removed token: %d %s, want 401", r.code, r.text)
	}
	w.lease(`{}`, withBearer("new"))
	w.wantHolders("new team-a/a")

	writeTokens(t, w.tokens, crawlerIn("third", ""))
	w.restart()
	w.lease(`{}`, withBearer("third"))
	w.wantHolders("third team-a/a")
}

func TestLimitingATokenEndsItsOtherLeasesAndSessions(t *testing.T) {
	w := newTeams(t, crawlerIn("c", ""))
	w.lease(`{"session":"s"}`, withBearer("c"), withKey("k"))
	writeTokens(t, w.tokens, crawlerIn("c", "team-b"))
	w.advance(time.Second)

	if r := w.acquire(`{"session":"s"}`, withBearer("c"), withKey("k")); r.code != http.StatusGone {
		t.Errorf("replaying the grant of the other namespace: %d %s, want 410", r.code, r.text)
	}
	w.lease(`{"session":"s"}`, withBearer("c"))
	w.wantHolders("c team-b/b")
}

func TestLeasesSurviveARewriteOfTheTokensFile(t *testing.T) {
	w := newTeams(t, crawlerIn("c", ""))
	w.lease(`{}`, withBearer("c"))
	if err := os.Truncate(w.tokens, 0); err != nil {
		t.Fatal(err)
	}
	w.advance(time.Second)
	w.do(http.MethodGet, "/v1/leases", "", withBearer("session.ada"))
	w.wantHolders("c team-a/a")
	w.advance(10 * time.Second)
	w.do(http.MethodGet, "/v1/leases", "", withBearer("session.ada"))
	w.wantHolders()
}

func TestPersonAndTokenOfOneNameAreDifferentClients(t *testing.T) {
	const name = "shop@example.com"
	w := newTeams(t, crawlerIn(name, ""))
	id := w.lease(`{"session":"s"}`, withBearer(name))
	person := withBearer("session." + name)
	w.do(http.MethodDelete, "/v1/leases/"+id, "", person)
	if n := w.do(http.MethodGet, "/v1/leases", "", person).field(t, "count"); n != 0.0 {
		t.Errorf("the person sees %v leases, want 0", n)
	}
	w.advance(time.Second)
	w.lease(`{"session":"s"}`, person)
	w.wantHolders(name+" team-a/a", "oidc:"+name+"#6b86b273ff34 team-b/b")
}

// limitedSessions is namedSessions with one subject and a limit.
type limitedSessions struct {
	namedSessions

	subject, namespace string
}

func (s limitedSessions) Limits(string) (string, access.Limits, bool) {
	return s.subject, access.Limits{access.ScopeCrawler: {s.namespace}}, true
}

// limitlessSessions is namedSessions whose limits have no entry for its scope.
type limitlessSessions struct{ namedSessions }

func (limitlessSessions) Limits(string) (string, access.Limits, bool) { return "1", nil, true }

func TestMissingLimitGrantsNothing(t *testing.T) {
	w, ada := newTeams(t), withBearer("session.ada")
	for _, tt := range []struct {
		sessions tokenstore.Sessions
		granted  bool
	}{
		{limitlessSessions{}, false},
		{namedSessions{}, true},
	} {
		tokenstore.WithSessions(w.options.Tokens, tt.sessions)
		listed := w.do(http.MethodGet, "/v1/proxies", "", ada).field(t, "count")
		leased := w.do(http.MethodPost, "/v1/leases", `{}`, ada)
		if (listed != 0.0) != tt.granted || (leased.code == http.StatusCreated) != tt.granted {
			t.Errorf("%T: %v proxies listed, lease status %d; want access = %t", tt.sessions, listed, leased.code, tt.granted)
		}
	}
}

func TestPersonLosesALeaseWithItsNamespace(t *testing.T) {
	w, ada := newTeams(t), withBearer("session.ada")
	signIn := func(subject, namespace string) {
		tokenstore.WithSessions(w.options.Tokens, limitedSessions{subject: subject, namespace: namespace})
	}
	signIn("1", "team-a")
	renew := "/v1/leases/" + w.lease(`{}`, ada) + "/renew"
	var got []int
	for _, next := range [][2]string{{"namesake", "team-a"}, {"1", "team-a"}, {"1", "team-b"}} {
		signIn(next[0], next[1])
		got = append(got, w.do(http.MethodPost, renew, "", ada).code)
	}
	if diff := cmp.Diff([]int{404, 200, 404}, got); diff != "" {
		t.Errorf("renewals by a namesake, by the holder, and after the holder changed teams:\n%s", diff)
	}
	w.wantHolders()
}

func TestPersonKeepsALeaseOfAnEarlierVersion(t *testing.T) {
	w := newTeams(t)
	g, err := w.engine().Acquire(t.Context(), lease.Request{Client: "ada@example.com", TTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	if r := w.do(http.MethodPost, "/v1/leases/"+g.Leases[0].ID+"/renew", "", withBearer("session.ada@example.com")); r.code != http.StatusOK {
		t.Errorf("renew: %d %s, want 200", r.code, r.text)
	}
}

func TestReservationsAreLoggedAndAllowTrafficReports(t *testing.T) {
	w, path := newTeams(t, crawlerIn("c", "")), filepath.Join(t.TempDir(), "access.log")

	log, err := traffic.OpenAccessLog(path, w.options.Log)
	if err != nil {
		t.Fatal(err)
	}
	w.options.AccessLog = log
	w.build()
	id := w.do(http.MethodPost, "/v1/gateway/reserve", `{"target":"shop.test","ttlSeconds":60}`, withBearer("c")).field(t, "id")
	w.do(http.MethodPost, "/v1/gateway/sync", fmt.Sprintf(`{"renew":[%q]}`, id), withBearer("c"))
	w.do(http.MethodPost, "/v1/gateway/sync", fmt.Sprintf(`{"release":[%q]}`, id), withBearer("c"))
	for proxy, want := range map[string]int{"team-a/a": 204, "team-b/b": 403, "none/none": 403} {
		body := fmt.Sprintf(`{"now":1,"samples":[{"host":"shop.test","proxy":%q,"banned":5000}]}`, proxy)
		if r := w.do(http.MethodPut, "/v1/gateway/traffic/x", body, withBearer("c")); r.code != want {
			t.Errorf("traffic for %s: %d %s, want %d", proxy, r.code, r.text, want)
		}
	}
	log.Close()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(string(text)) {
		var e struct{ Event, Client, Proxy string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		got = append(got, e.Event+" "+e.Client+" "+e.Proxy)
	}
	if diff := cmp.Diff([]string{"acquire c team-a/a", "renew c team-a/a", "release c team-a/a"}, got); diff != "" {
		t.Error(diff)
	}
}
