package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// fakeAPI serves a fixed response for each method and path, and counts the requests.
type fakeAPI struct {
	replies map[string]string // for example, "POST /v1/leases": "201 {...}"

	mu       sync.Mutex
	requests map[string]int
}

func (a *fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	what := r.Method + " " + r.URL.Path
	a.mu.Lock()
	a.requests[what]++
	a.mu.Unlock()
	status, body := 0, ""
	if _, err := fmt.Sscanf(a.replies[what], "%d", &status); err != nil {
		panic(http.ErrAbortHandler) // the connection breaks
	}
	if _, rest, ok := strings.Cut(a.replies[what], " "); ok {
		body = rest
	}
	if r.Header.Get("Idempotency-Key") == "used" {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

// newTestCrawler returns a crawler that talks to a fakeAPI.
func newTestCrawler(t *testing.T, replies map[string]string) (*crawler, *fakeAPI) {
	t.Helper()
	api := &fakeAPI{replies: replies, requests: map[string]int{}}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	r := &run{options: options{seed: 1, out: io.Discard}, start: time.Now(), counts: map[string]int{}}
	return r.newPhase("test", []*replica{{url: server.URL}}).crawlers[0], api
}

// hold gives c a lease that lasts an hour.
func (c *crawler) hold(id, proxy string) *grant {
	g := &grant{span: span{0, 0}, id: id, client: c.name, pair: pair{proxy: proxy}, until: time.Hour, released: never}
	c.held[id] = g
	c.ledger.addGrant(g)
	return g
}

const (
	listPath    = "GET /v1/leases"
	acquirePath = "POST /v1/leases"
	renewA      = "POST /v1/leases/a/renew"
	aListed     = `200 {"leases": [{"leaseID": "a", "proxy": {"name": "p"}}]}`
	aRenewed    = `200 {"leaseID": "a", "ttlSeconds": 30}`
	aGone       = `404 {"error": "unknown_lease"}`
	aExpired    = `410 {"error": "lease_expired"}`
	noneListed  = `200 {"leases": []}`
)

func TestAuditFindsViolations(t *testing.T) {
	for _, tt := range []struct {
		name    string
		prepare func(*crawler)
		replies map[string]string
		want    verdict
	}{
		{"nothing is lost", func(c *crawler) { c.hold("a", "p") }, map[string]string{listPath: aListed, renewA: aRenewed}, ""},
		{"a lease is not listed", func(c *crawler) { c.hold("a", "p") }, map[string]string{listPath: noneListed, renewA: aRenewed}, leaseLost},
		{"a lease is on another proxy", func(c *crawler) { c.hold("a", "q") }, map[string]string{listPath: aListed, renewA: aRenewed}, leaseLost},
		{"a lease is unknown", func(c *crawler) { c.hold("a", "p") }, map[string]string{listPath: aListed, renewA: aGone}, leaseLost},
		{"a lease expired early", func(c *crawler) { c.hold("a", "p") }, map[string]string{listPath: aListed, renewA: aExpired}, leaseLost},
		{"a lease expired in time", func(c *crawler) { c.hold("a", "p").until = 1 }, map[string]string{listPath: aListed, renewA: aExpired}, ""},
		{"an unknown lease is listed", func(*crawler) {}, map[string]string{listPath: aListed}, grantedTwice},
		{
			"a lease of a request that was not answered", func(c *crawler) { c.inDoubt = []inDoubtRequest{{1, never}} },
			map[string]string{listPath: aListed, "DELETE /v1/leases/a": "204"}, "",
		},
		{"a lease whose release was acknowledged", func(c *crawler) { c.drop("a", 0) }, map[string]string{listPath: aListed}, otherViolation},
		{"a lease whose release was not acknowledged", func(c *crawler) { c.drop("a", never) }, map[string]string{listPath: aListed}, ""},
		{
			"a session that has another proxy", func(c *crawler) { c.sessions["s"] = "q" },
			map[string]string{listPath: noneListed, acquirePath: `201 {"leaseID": "a", "proxy": {"name": "p"}}`}, sessionLost,
		},
		{
			"a session that moved from a proxy without a cooldown", func(c *crawler) { c.sessions["s"] = "q" },
			map[string]string{listPath: noneListed, acquirePath: `201 {"leaseID": "a", "proxy": {"name": "p"}, "sessionMoved": "cooldown"}`}, sessionLost,
		},
		{
			"a session that moved from a proxy that may have had a cooldown", func(c *crawler) {
				c.sessions["s"] = "q"
				c.ledger.addCooldown(cooldown{pair: pair{proxy: "q"}})
			},
			map[string]string{listPath: noneListed, acquirePath: `201 {"leaseID": "a", "proxy": {"name": "p"}, "sessionMoved": "cooldown"}`}, "",
		},
		{
			"a session whose proxy is full", func(c *crawler) { c.sessions["s"] = "q" },
			map[string]string{listPath: noneListed, acquirePath: `409 {"error": "no_match"}`}, "",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, api := newTestCrawler(t, tt.replies)
			tt.prepare(c)
			if got := c.audit(t.Context()); verdictOf(got) != tt.want {
				t.Errorf("found %v, want %q", got, tt.want)
			}
			api.mu.Lock()
			defer api.mu.Unlock()
			for what := range tt.replies {
				if tt.want == "" && api.requests[what] == 0 {
					t.Errorf("%s was not asked", what)
				}
			}
		})
	}
}

func TestRepeatedKeyMustReturnTheSameLeases(t *testing.T) {
	const got = `201 {"leaseID": "a", "proxy": {"name": "p"}}`
	for _, tt := range []struct {
		name, key, answer string
		want              verdict
	}{
		{"the same", "used", got, ""},
		{"another lease", "used", `201 {"leaseID": "b", "proxy": {"name": "p"}}`, grantedTwice},
		{"a refusal", "used", `409 {"error": "no_match"}`, otherViolation},
		{"the end of a held lease", "used", `410 {"error": "lease_ended"}`, otherViolation},
		{"the same, as if for the first time", "new", got, otherViolation},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, _ := newTestCrawler(t, map[string]string{acquirePath: tt.answer})
			c.hold("a", "p")
			c.keys = []usedKey{{key: tt.key, ids: []string{"a"}}}
			if v := c.repeat(t.Context()); verdictOf(v) != tt.want {
				t.Errorf("found %v, want %q", v, tt.want)
			}
		})
	}
}

func TestARequestThatIsNotAnsweredMayHaveBeenGranted(t *testing.T) {
	c, _ := newTestCrawler(t, nil)
	c.sessions["s"] = "p"
	body := acquireBody{Session: "s", Count: 3, TTLSeconds: 10}
	if v := c.checkAcquire(body, "", c.send(t.Context(), acquireRequest(body, ""))); v != nil {
		t.Fatal(v)
	}
	if len(c.inDoubt) != 1 || c.inDoubt[0].leases != 3 || c.inDoubt[0].until < outageSlack {
		t.Errorf("it may have got %+v, want 3 leases for as long as they may live", c.inDoubt)
	}
	if _, known := c.sessions["s"]; known {
		t.Error("the session's proxy is still treated as known")
	}
}

func TestBatchSizeIsChecked(t *testing.T) {
	const two = `{"leases": [{"leaseID": "a", "proxy": {"name": "p"}}, {"leaseID": "b", "proxy": {"name": "p"}}]}`
	for _, tt := range []struct {
		name           string
		count, atLeast int
		want           verdict
	}{
		{"all", 2, 0, ""},
		{"not all", 3, 0, otherViolation},
		{"enough", 3, 2, ""},
		{"too few", 4, 3, otherViolation},
		{"too many", 1, 1, otherViolation},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, _ := newTestCrawler(t, nil)
			body := acquireBody{Count: tt.count, AtLeast: tt.atLeast}
			if v := c.checkAcquire(body, "", answered(span{0, ms}, 201, nil, []byte(two))); verdictOf(v) != tt.want {
				t.Errorf("found %v, want %q", v, tt.want)
			}
		})
	}
}

func TestALeaseCountsFromTheFirstAttempt(t *testing.T) {
	c, _ := newTestCrawler(t, map[string]string{acquirePath: `201 {"leaseID": "a", "proxy": {"name": "p"}, "trial": true}`})
	body := acquireBody{TTLSeconds: 10, Target: "t"}
	if v := c.checkAcquire(body, "", reply{span: span{time.Second, 3 * time.Second}, status: 201, body: []byte(`{"leaseID": "a", "proxy": {"name": "p"}, "trial": true}`)}); v != nil {
		t.Fatal(v)
	}
	g := c.held["a"]
	if from, to := g.alive(); from != 3*time.Second || to != 11*time.Second || !g.trial || g.pair != (pair{"p", "t"}) {
		t.Errorf("it is held as %s", g)
	}
}
