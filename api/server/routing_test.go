package server_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

// wantLeased acquires and releases one lease per name, and compares the proxies.
func (w *world) wantLeased(body string, want ...string) {
	w.t.Helper()
	var got []string
	for range want {
		var g client.Grant
		w.do(http.MethodPost, "/v1/leases", body).into(w.t, &g)
		w.do(http.MethodDelete, "/v1/leases/"+g.LeaseID, "")
		got = append(got, g.Proxy.Name)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("proxies leased for %s (-want +got):\n%s", body, diff)
	}
}

func (r reply) wantText(t *testing.T, code int, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if r.code != code || !strings.Contains(r.text, part) {
			t.Errorf("got %d %s, want %d with %q", r.code, r.text, code, part)
		}
	}
}

func withScheme(scheme crawl.Scheme) func(*crawl.Proxy) {
	return func(p *crawl.Proxy) {
		p.Spec.Mode, p.Spec.Endpoint = crawl.ModeExternal, &crawl.Endpoint{Scheme: scheme}
	}
}

func TestRotateLeasesTheLeastRecentlyLeasedProxy(t *testing.T) {
	w := newWorld(t, proxy("a"), proxy("b"), proxy("c"))
	w.wantLeased(`{}`, "a", "a")
	w.wantLeased(`{"strategy":"rotate"}`, "b", "c", "a", "b", "c")
	var batch struct{ Leases []client.Grant }
	w.do(http.MethodPost, "/v1/leases", `{"strategy":"rotate","count":5}`).into(t, &batch)
	var order string
	for _, l := range batch.Leases {
		order += l.Proxy.Name
	}
	if order != "abcab" {
		t.Errorf("batch order is %q, want abcab", order)
	}
	w.do(http.MethodPost, "/v1/leases", `{"strategy":"random"}`).wantText(t, 400, "unknown strategy")
}

func TestSchemesFilterProxies(t *testing.T) {
	w := newWorld(t, proxy("a", withScheme(crawl.SchemeSOCKS5)), proxy("b"))
	w.wantLeased(`{"schemes":["https","http"],"strategy":"rotate"}`, "b", "b")
	w.wantLeased(`{"schemes":["http"],"selector":{"region":"eu"}}`, "b")
	w.wantLeased(`{"schemes":[]}`, "a")
	for _, body := range []string{`{"schemes":["https"]}`, `{"selector":{"region":"mars"}}`} {
		w.do(http.MethodPost, "/v1/leases", body).wantText(t, 409, "no proxy matches the selector and schemes; GET /v1/proxies")
	}
	w.do(http.MethodPost, "/v1/leases", `{"schemes":["ftp"]}`).wantText(t, 400, "unknown scheme")
}

func TestCooldownForAllTargets(t *testing.T) {
	w := newWorld(t, proxy("a"))
	w.do(http.MethodPost, "/v1/proxies/crawl/a/cooldowns", `{"target":"*","seconds":600}`).wantText(t, 201, `"target":"*"`)
	for _, body := range []string{`{}`, `{"target":"a.test"}`} {
		w.do(http.MethodPost, "/v1/leases", body).wantText(t, 409, `"inCooldown":1`, `"retryAfterSeconds":600`)
	}
	w.do(http.MethodDelete, "/v1/proxies/crawl/a/cooldowns?target=*", "")
	id := w.lease(`{"target":"a.test"}`)
	w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"banned","target":"*"}`).wantText(t, 400, "is not a host")
}

func TestUnreachableSidelinesTheProxyAndRequestsOneProbe(t *testing.T) {
	w := newWorld(t, proxy("a"), proxy("b"))
	id := w.lease(`{}`)
	for range 2 {
		w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"unreachable"}`)
		w.advance(time.Second)
	}
	w.do(http.MethodDelete, "/v1/leases/"+id, "")
	w.wantLeased(`{}`, "b", "b")
	if got, want := w.stored("a").Annotations[probestate.AnnotationRequested], start.Format(time.RFC3339); got != want {
		t.Errorf("probe requested at %q, want %q", got, want)
	}
}

func TestProbeResultOverridesAStaleStatus(t *testing.T) {
	provisioned := func(p *crawl.Proxy) {
		p.Status.Conditions = append(p.Status.Conditions, metav1.Condition{Type: crawl.ConditionProvisioned, Status: metav1.ConditionTrue})
	}
	w := newWorld(t, proxy("died"), proxy("recovered", unhealthy, provisioned), proxy("replaced"))

	cases := map[string]probestate.Result{
		"died":      {Reason: "Dead", Message: "connection refused"},
		"recovered": {Healthy: true, Reason: "Healthy"},
		"replaced":  {Reason: "Dead", Incarnation: 7},
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		r := cases[name]
		r.Host, r.Port = "127.64.0.1", 3128
		if err := probestate.SetOverride(t.Context(), w.cluster, w.stored(name), &r); err != nil {
			t.Fatal(err)
		}
		w.events.handler.OnUpdate(nil, w.stored(name))
	}
	w.wantLeased(`{"strategy":"rotate"}`, "recovered", "replaced", "recovered")
	w.do(http.MethodGet, "/v1/proxies?healthy=false", "").wantText(t, 200, `"count":1`,
		`"phase":"Unhealthy","reason":"Dead","message":"connection refused","healthy":false,"lendable":false`)
}

func TestExternalProxiesAcceptEmptyAndLongPasswords(t *testing.T) {
	for _, password := range []string{"", "pw_country-de_session-" + strings.Repeat("x", 300)} {
		secret := authSecret()
		secret.Data["password"] = []byte(password)
		w := newWorld(t, proxy("a", withCredentials, withScheme(crawl.SchemeHTTP)), secret)
		w.do(http.MethodPost, "/v1/leases", `{}`).wantText(t, 201, `"username":"robot","password":"`+password+`"`)
	}
}

func TestWholeNumbersInAnyNotation(t *testing.T) {
	w := newWorld(t, proxy("a"))
	w.do(http.MethodPost, "/v1/leases", `{"session":"\"2.0","ttlSeconds":2.0}`).wantText(t, 201, `"ttlSeconds":2,"session":"\"2.0"`)
	w.do(http.MethodPost, "/v1/leases", `{"ttlSeconds":1e2,"count":1.0}`).wantText(t, 201, `"ttlSeconds":100`)
	w.do(http.MethodPost, "/v1/leases", `{"ttlSeconds":2.5}`).wantText(t, 400, "ttlSeconds must be a whole number")
	w.do(http.MethodPost, "/v1/leases", `{"ttlSeconds":2.0,"ttl":1}`).wantText(t, 400, "unknown field")
}

func TestCurlContentTypeNeedsABearerToken(t *testing.T) {
	w := newTokenlessWorld(t, "")
	w.skipOpenAPI = true // OpenAPI cannot express JSON under a form content type
	form := func(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") }
	w.do(http.MethodPost, "/v1/leases", `{"ttlSeconds":60}`, form, withBearer("token")).wantText(t, 201, `"ttlSeconds":60`)
	w.do(http.MethodPost, "/v1/leases", `{"ttlSeconds":60}`, form).wantText(t, 415, "Content-Type")
}

func TestPoolMetrics(t *testing.T) {
	member := func(p *crawl.Proxy) { p.Spec.Attributes = map[string]string{"pool": "eu"} }
	w := newWorld(t, proxy("a", member), proxy("b", member), proxy("c", member, unhealthy))
	w.lease(`{}`)
	w.do(http.MethodGet, "/metrics", "").wantText(t, 200,
		`fairlead_pool_leases_active{pool="eu"} 1`, `fairlead_pool_lease_capacity{pool="eu"} 4`,
		`fairlead_pool_lease_utilization{pool="eu"} 0.25`, `fairlead_pool_lease_waiters{pool="eu"} 0`)
}
