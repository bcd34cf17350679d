package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

// findingIn returns the body that publishes one finding for shop.example.
func findingIn(namespace, fields string) string {
	return fmt.Sprintf(`{"findings":[{"host":"shop.example","namespace":%q,"pool":"vendor","refusals":7,"status":429,%s}]}`, namespace, fields)
}

func turnIn(namespace string) string {
	return fmt.Sprintf(`{"host":"shop.example","candidates":[{"namespace":%q,"pool":"vendor","proxy":"uid-a","address":"a:3128","capacity":1}]}`, namespace)
}

func (w *world) publish(body string, edits ...func(*http.Request)) {
	w.t.Helper()

	if r := w.do(http.MethodPost, reservation.PathFindings, body, edits...); r.code != http.StatusNoContent {
		w.t.Fatalf("publish %s: %d %s", body, r.code, r.text)
	}
}

func (w *world) shop(edits ...func(*http.Request)) (site api.SiteDetails) {
	w.t.Helper()
	w.do(http.MethodGet, "/v1/sites/shop.example", "", edits...).into(w.t, &site)

	return site
}

func TestPaceRoutesRejectBadInputAndOtherNamespaces(t *testing.T) {
	w := newTeams(t, crawlerIn("a", "team-a"))
	w.skipOpenAPI = true

	for _, test := range []struct {
		path, body string
		want       int
	}{
		{reservation.PathPaceWait, `[]`, 400},
		{reservation.PathPaceWait, `{"host":"shop.example"}`, 400},
		{reservation.PathPaceWait, strings.Replace(turnIn("team-a"), "shop", "Shop", 1), 400},
		{reservation.PathPaceWait, strings.Replace(turnIn("team-a"), "uid-a", "uid a", 1), 400},
		{reservation.PathPaceWait, turnIn("team-b"), 403},
		{reservation.PathPaceObserve, `{"status":"429"}`, 400},
		{reservation.PathFindings, `[]`, 400},
		{reservation.PathFindings, findingIn("team-a", `"colour":"red"`), 400},
		{reservation.PathFindings, findingIn("team-a", `"scope":"world"`), 400},
		{reservation.PathFindings, findingIn("team-a", `"perMinute":-1`), 400},
		{reservation.PathFindings, findingIn("team-a", `"concurrent":-1`), 400},
		{reservation.PathFindings, findingIn("team-a", fmt.Sprintf(`"next":%d`, 25*time.Hour)), 400},
		{reservation.PathFindings, findingIn("team-b", `"scope":"site","paused":true`), 403},
	} {
		if r := w.do(http.MethodPost, test.path, test.body, withBearer("a")); r.code != test.want {
			t.Errorf("%s with %s: %d %s, want %d", test.path, test.body, r.code, r.text, test.want)
		}
	}

	if got := w.engine().Slowdowns("shop.example"); len(got) > 0 {
		t.Errorf("slowdowns = %v, want none", got)
	}
}

func TestOnlyAnOpenTurnTeachesTheSharedPacer(t *testing.T) {
	w := newWorld(t, proxy("a"))
	observe := func(id string) {
		t.Helper()

		var v pacing.ObservationReply

		w.do(http.MethodPost, reservation.PathPaceObserve, fmt.Sprintf(`{"id":%q,"status":429}`, id)).into(t, &v)

		if v.Action != pacing.Retry {
			t.Errorf("action for the turn %q = %q, want a retry", id, v.Action)
		}
	}

	var turn pacing.TurnResult

	w.do(http.MethodPost, reservation.PathPaceWait, turnIn("crawl")).into(t, &turn)

	for _, id := range []string{"unknown", turn.ID, turn.ID} {
		observe(id)
		w.advance(time.Second)
	}

	want := []api.SiteFinding{{Namespace: "crawl", Pool: "vendor", Refusals: 1, Status: 429}}
	if diff := cmp.Diff(want, w.shop().Findings); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

func TestFindingsAreVisibleOnlyInReadableNamespaces(t *testing.T) {
	readerIn := func(name, namespace string) string {
		return strings.Replace(crawlerIn(name, namespace), "[crawler]", "[crawler, read]", 1)
	}
	w := newTeams(t, readerIn("a", "team-a"), readerIn("b", "team-b"), readerIn("all", ""))
	w.publish(findingIn("team-a", `"scope":"site","perMinute":60`), withBearer("a"))

	for token, want := range map[string]int{"a": 1, "b": 0, "all": 1} {
		if site := w.shop(withBearer(token)); len(site.Findings) != want || len(site.Notes()) != want {
			t.Errorf("token %s sees %+v and %q, want %d of each", token, site.Findings, site.Notes(), want)
		}
	}
}

func TestAFindingIsOneSentence(t *testing.T) {
	for fields, want := range map[string]string{
		`"scope":"address","perMinute":59.6`:              "The site limits each address of pool vendor, so the gateway sends 60 requests per minute",
		`"scope":"site","perMinute":600`:                  "The site limits pool vendor, so the gateway sends 600 requests per minute",
		`"scope":"address","concurrent":2`:                "The site limits each address of pool vendor, so the gateway sends 2 at a time",
		`"scope":"site","paused":true,"next":30000000000`: "The site refuses every address of pool vendor, and is tried again at 12:00:30 UTC",
		`"pages":3`: "No limit of the site slows down pool vendor, but 3 of its pages are refused from addresses that get others",
		`"pages":0`: "No limit of the site slows down pool vendor now",
	} {
		w := newWorld(t, proxy("a"))
		w.publish(findingIn("crawl", fields))

		if diff := cmp.Diff([]string{want + " (refused attempts: 7; the latest had status 429)."}, w.shop().Notes()); diff != "" {
			t.Errorf("notes for %s (-want +got):\n%s", fields, diff)
		}
	}
}

func TestAFindingEndsWhenItIsClearedOrNotRepeated(t *testing.T) {
	for name, end := range map[string]func(*world){
		"cleared":      func(w *world) { w.do(http.MethodDelete, "/v1/cooldowns?target=shop.example", "") },
		"not repeated": func(w *world) { w.advance(11 * time.Second) },
	} {
		w := newWorld(t, memberOf("vendor"))
		w.publish(findingIn("crawl", `"scope":"site","paused":true`))

		if r := w.acquire(`{"target":"shop.example"}`); r.code == http.StatusCreated {
			t.Errorf("%s: a direct lease was granted during the pause", name)
		}

		end(w)
		w.lease(`{"target":"shop.example"}`)

		if notes := w.shop().Notes(); len(notes) > 0 {
			t.Errorf("%s: notes = %q, want none", name, notes)
		}
	}
}

func TestLeasesFollowTheLearnedRateOfTheirPool(t *testing.T) {
	const vendor = `{"target":"shop.example","selector":{"pool":"vendor"}}`

	for _, pause := range []string{"", `,"paused":true,"inferred":true`} {
		w := newWorld(t, memberOf("vendor"), memberOf("other"))
		w.publish(findingIn("crawl", `"scope":"site","perMinute":30`+pause))
		w.lease(vendor)

		if r := w.acquire(vendor); r.code != http.StatusTooManyRequests || !strings.Contains(r.text, "pool vendor, so requests to it are slowed down") {
			t.Errorf("second lease: %d %s, want a 429 with the pool and the cause", r.code, r.text)
		}

		w.lease(`{"target":"shop.example","pools":["vendor","other"]}`)
		w.advance(2 * time.Second)
		w.lease(vendor)
	}
}

func memberOf(pool string) *crawl.Proxy {
	p := proxy(pool + "-1")
	p.Spec.Attributes = map[string]string{"pool": pool}

	return p
}
