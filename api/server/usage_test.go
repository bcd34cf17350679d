package server_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

// usage returns the rows and the limits that a token sees.
func (w *world) usage(token, query string) (lines []string) {
	w.t.Helper()
	var u apiclient.Usage
	w.do(http.MethodGet, "/v1/usage?"+query, "", withBearer(token)).into(w.t, &u)
	for _, r := range u.Rows {
		lines = append(lines, fmt.Sprint(r.Pool, " ", r.Client, " ", r.Bytes(), " ", r.InstanceSeconds))
	}
	for _, l := range u.Limits {
		lines = append(lines, fmt.Sprint(l.Near(), " ", l.Reached(), " ", l.Message))
	}
	return lines
}

func wantLines(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestUsageAndLimitsOfTeams(t *testing.T) {
	scoped := func(name, namespaces, rest string) string {
		return strings.Replace(crawlerIn(name, namespaces), "[crawler]", rest, 1)
	}
	w := newTeams(t, scoped("ops", "", "[operator]"), scoped("reader-a", "team-a", "[read]"), crawlerIn("x", "team-a"),
		scoped("z", "", "[crawler], byteLimit: {daily: 1kB, monthly: 2kB}"))
	store := func(day string, bytes int) {
		t.Helper()
		rows := fmt.Sprintf(`{"rows":[{"day":%[1]q,"pool":"team-a/vendor","client":"x","bytesSent":1},{"day":%[1]q,"pool":"team-b/vendor","client":"z","bytesSent":%d}]}`, day, bytes)
		if r := w.do(http.MethodPut, "/v1/usage", rows, withBearer("ops")); r.code != http.StatusNoContent {
			t.Fatalf("import: %d %s", r.code, r.text)
		}
	}
	const daily, monthly = " its daily limit of 1 kB, which resets at 2026-03-0%d 00:00 UTC",
		" its monthly limit of 2 kB, which resets at 2026-04-01 00:00 UTC"
	const advice = "; to allow more, raise it with `fairlead token set z --%s-bytes SIZE`"
	store("2026-02-28", 5000)
	store("2026-03-01", 800)
	ofZ := []string{"team-b/vendor z 800 0", "true false token z has used 800 B of" + fmt.Sprintf(daily+advice, 2, "daily"), "false false token z has used 800 B of" + monthly}
	wantLines(t, "x", w.usage("x", ""), "team-a/vendor x 1 0")
	wantLines(t, "z", w.usage("z", ""), ofZ...)
	wantLines(t, "a reader of team-a", w.usage("reader-a", ""), "team-a/vendor x 1 0")
	wantLines(t, "a reader of team-a who names another pool", w.usage("reader-a", "pool=team-b/vendor"))
	wantLines(t, "an operator", w.usage("ops", "client=z"), ofZ...)

	store("2026-03-01", 2000)
	w.advance(12 * time.Hour)
	wantLines(t, "the next day", w.usage("z", ""), "false false token z has used 0 B of"+fmt.Sprintf(daily, 3), "true true token z has reached"+fmt.Sprintf(monthly+advice, "monthly"))

	for _, query := range []string{"period=week", "compare=x", "by=proxy", "by=day,day", "by=day&compare=previous", "site=a+b", "token=x"} {
		w.skipOpenAPI = true
		if r := w.do(http.MethodGet, "/v1/usage?"+query, "", withBearer("ops")); r.code != http.StatusBadRequest {
			t.Errorf("%s: status %d, want 400", query, r.code)
		}
	}
}

func TestMonthlyLimitResetsOnTheBillingDay(t *testing.T) {
	w := newTeams(t, strings.Replace(crawlerIn("z", ""), "[crawler]", "[operator], byteLimit: {monthly: 2kB, resetDay: 31}", 1))
	const rows = `{"rows":[{"day":"2026-02-27","pool":"a/b","client":"z","bytesSent":5000},{"day":"2026-02-28","pool":"a/b","client":"z","bytesSent":800}]}`
	if r := w.do(http.MethodPut, "/v1/usage", rows, withBearer("z")); r.code != http.StatusNoContent {
		t.Fatalf("import: %d %s", r.code, r.text)
	}
	const state = "false false token z has used %s of its monthly limit of 2 kB, which resets at %s 00:00 UTC"
	wantLines(t, "1 March", w.usage("z", ""), fmt.Sprintf(state, "800 B", "2026-03-31"))
	w.advance(29 * 24 * time.Hour)
	wantLines(t, "30 March", w.usage("z", ""), fmt.Sprintf(state, "800 B", "2026-03-31"))
	w.advance(24 * time.Hour)
	wantLines(t, "31 March", w.usage("z", ""), fmt.Sprintf(state, "0 B", "2026-04-30"))
}

func TestInstanceTimeCountsOnlyCreatedInstances(t *testing.T) {
	member := func(providerID string) func(*crawl.Proxy) {
		return func(p *crawl.Proxy) {
			p.Spec.Attributes = map[string]string{"pool": "own"}
			p.Status.ProviderID, p.Status.Instances = providerID, []crawl.InstanceRecord{{Name: p.Name}}
		}
	}
	w := newWorld(t, proxy("a", member("a")), proxy("b", member("b")), proxy("stockout", member("")))
	once, cancel := context.WithCancel(t.Context())
	cancel()
	w.handler.MaintainUsage(once)
	w.advance(time.Hour)
	w.handler.MaintainUsage(once)
	wantLines(t, "usage", w.usage("", ""), "crawl/own  0 7200")
}

func TestCostsAreHiddenFromOtherTeams(t *testing.T) {
	pool := func(namespace, currency string) *crawl.ProxyPool {
		return &crawl.ProxyPool{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "vendor", UID: types.UID(namespace)},
			Spec:       crawl.ProxyPoolSpec{Price: &crawl.PoolPrice{Currency: currency, PerGB: "7", PerMonth: "31"}},
		}
	}
	scoped := func(name, namespaces, scope string) string {
		return strings.Replace(crawlerIn(name, namespaces), "[crawler]", scope, 1)
	}
	w := newTeams(t, scoped("ops", "", "[operator]"), scoped("reader-a", "team-a", "[read]"), crawlerIn("x", "team-a"))
	pools := &events{cluster: w.cluster}
	if err := w.handler.WatchPools(t.Context(), pools); err != nil {
		t.Fatal(err)
	}
	pools.handler.OnAdd(pool("team-a", "EUR"), true)
	pools.handler.OnAdd(pool("team-b", "USD"), true)
	// Token x sees its own usage of team-b's pool, but must not see what it cost.
	const rows = `{"rows":[{"day":"2026-03-01","pool":"team-b/vendor","client":"x","bytesSent":1000000000}]}`
	if r := w.do(http.MethodPut, "/v1/usage", rows, withBearer("ops")); r.code != http.StatusNoContent {
		t.Fatalf("import: %d %s", r.code, r.text)
	}
	check := func(when string) {
		for token, want := range map[string][]string{"ops": {"EUR", "USD"}, "reader-a": {"EUR"}, "x": nil} {
			r := w.do(http.MethodGet, "/v1/usage?period=month", "", withBearer(token))
			if r.code != http.StatusOK {
				t.Fatalf("%s: %d %s", token, r.code, r.text)
			}
			var got []string
			for _, currency := range []string{"EUR", "USD"} {
				if strings.Contains(r.text, currency) {
					got = append(got, currency)
				}
			}
			wantLines(t, when+": currencies shown to "+token, got, want...)
		}
	}
	check("with the pools")

	once, cancel := context.WithCancel(t.Context())
	cancel()
	w.handler.MaintainUsage(once)
	pools.handler.OnDelete(pool("team-a", "EUR"))
	pools.handler.OnDelete(pool("team-b", "USD"))
	check("after their deletion")
}

func TestProbeTotalsCountOnce(t *testing.T) {
	w := newWorld(t)
	row := func(day string, bytes int64) apiclient.UsageRow {
		return apiclient.UsageRow{Day: day, Pool: "crawl/vendor", UsageCounts: apiclient.UsageCounts{BytesReceived: bytes}}
	}
	var totals []apiclient.UsageRow
	w.options.ProbeUsage = func(context.Context) ([]apiclient.UsageRow, error) { return totals, nil }
	w.build()
	once, cancel := context.WithCancel(t.Context())
	cancel()
	for _, step := range []struct{ total, want int64 }{{100, 100}, {100, 100}, {250, 250}, {10, 250}} {
		totals = []apiclient.UsageRow{row("2026-03-02", 7), row("2026-03-01", step.total)} // the first is tomorrow's
		w.handler.MaintainUsage(once)
		wantLines(t, "usage", w.usage("", "period=all"), fmt.Sprintf("crawl/vendor (probes) %d 0", step.want))
	}
}

func TestFailedRequestsProbeOnlyMeteredProxiesAndRarely(t *testing.T) {
	in := func(pool string) func(*crawl.Proxy) {
		return func(p *crawl.Proxy) { p.Spec.Attributes = map[string]string{"pool": pool} }
	}
	w := newWorld(t, proxy("failing", in("metered")), proxy("working", in("metered")), proxy("flat", in("flat")))
	pools := &events{cluster: w.cluster}
	if err := w.handler.WatchPools(t.Context(), pools); err != nil {
		t.Fatal(err)
	}
	pools.handler.OnAdd(&crawl.ProxyPool{
		ObjectMeta: metav1.ObjectMeta{Namespace: "crawl", Name: "metered"},
		Spec:       crawl.ProxyPoolSpec{Price: &crawl.PoolPrice{Currency: "USD", PerGB: "1"}},
	}, true)
	const batch = `{"samples":[{"host":"a.test","proxy":"crawl/failing","tunnelsFailed":1},
		{"host":"a.test","proxy":"crawl/working","ok":1},{"host":"a.test","proxy":"crawl/flat","failed":1}]}`
	for i, minute := range []time.Duration{0, 0, 6} {
		if r := w.do(http.MethodPut, fmt.Sprint("/v1/gateway/traffic/", i), batch); r.code != http.StatusNoContent {
			t.Fatalf("batch: %d %s", r.code, r.text)
		}
		var requested []string
		for _, name := range []string{"failing", "working", "flat"} {
			requested = append(requested, w.stored(name).Annotations[probestate.AnnotationRequested])
		}
		wantLines(t, fmt.Sprint("batch ", i), requested, start.Add(minute*time.Minute).Format(time.RFC3339), "", "")
		w.events.handler.OnUpdate(nil, w.stored("failing"))
		w.advance(3 * time.Minute)
	}
}
