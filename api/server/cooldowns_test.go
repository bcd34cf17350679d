package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	api "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const cooldownsPath = "/v1/proxies/crawl/demo/cooldowns"

func TestOperatorStartsACooldown(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	r := w.do(http.MethodPost, cooldownsPath, `{"target":"Shop.Example","seconds":60}`)

	want := map[string]any{"target": "shop.example", "result": "rate_limited", "until": "2026-03-01T12:01:00Z", "strikes": 0.0, "trial": false, "setBy": "tester"}
	if diff := cmp.Diff(want, r.object(t)); diff != "" || r.code != http.StatusCreated {
		t.Errorf("%d\n%s", r.code, diff)
	}
	if diff := cmp.Diff([]any{want}, w.do(http.MethodGet, "/v1/proxies/crawl/demo", "").field(t, "cooldowns")); diff != "" {
		t.Error(diff)
	}
	r = w.acquire(`{"target":"shop.example"}`)
	if r.code != http.StatusConflict || r.field(t, "inCooldown") != 1.0 || r.field(t, "retryAfterSeconds") != 60.0 || r.header.Get("Retry-After") != "60" {
		t.Errorf("%d %v %s", r.code, r.header, r.text)
	}
	w.lease(`{"target":"other.example"}`)
	w.advance(time.Minute)
	w.lease(`{"target":"shop.example"}`)
}

func TestOperatorClearsCooldowns(t *testing.T) {
	for name, tt := range map[string]struct {
		query string
		left  []any
	}{
		"of one target":              {"?target=A.example", []any{"", "b.example"}},
		"of leases without a target": {"?target=", []any{"a.example", "b.example"}},
		"of a target without any":    {"?target=c.example", []any{"", "a.example", "b.example"}},
		"of all targets":             {"", nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, proxy("demo"))
			for _, body := range []string{`{"seconds":60}`, `{"target":"a.example","seconds":70}`, `{"target":"b.example","seconds":80}`} {
				w.do(http.MethodPost, cooldownsPath, body)
			}
			if r := w.do(http.MethodDelete, cooldownsPath+tt.query, ""); r.code != http.StatusNoContent || r.text != "" {
				t.Errorf("%d %s", r.code, r.text)
			}
			cooldowns, _ := w.do(http.MethodGet, "/v1/proxies/crawl/demo", "").field(t, "cooldowns").([]any)
			var left []any
			for _, c := range cooldowns {
				left = append(left, c.(map[string]any)["target"])
			}
			if diff := cmp.Diff(tt.left, left); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestBanEndsAfterASuccessfulTrialLease(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	report := func(id, result string) {
		t.Helper()
		if r := w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"`+result+`"}`); r.code != http.StatusNoContent {
			t.Fatalf("%d %s", r.code, r.text)
		}
	}
	report(w.lease(`{"target":"shop.example"}`), "banned")
	w.advance(10 * time.Minute)
	trial := w.acquire(`{"target":"shop.example"}`)
	if trial.code != http.StatusCreated || trial.field(t, "trial") != true {
		t.Fatalf("%d %s", trial.code, trial.text)
	}
	if r := w.acquire(`{"target":"shop.example"}`); r.code != http.StatusConflict {
		t.Errorf("beside the trial: %d %s", r.code, r.text)
	}
	id, _ := trial.field(t, "leaseID").(string)
	report(id, "ok")
	w.lease(`{"target":"shop.example"}`)
}

func TestRateLimitCooldownHonorsRetryAfter(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	id := w.lease(`{"target":"shop.example"}`)
	w.do(http.MethodPost, "/v1/leases/"+id+"/report", `{"result":"rate_limited","retryAfterSeconds":120}`)
	w.advance(119 * time.Second)
	if r := w.acquire(`{"target":"shop.example"}`); r.code != http.StatusConflict || r.field(t, "retryAfterSeconds") != 1.0 {
		t.Errorf("%d %s", r.code, r.text)
	}
	w.advance(time.Second)
	w.lease(`{"target":"shop.example"}`)
}

func TestOperatorsCooldownChangesAreRecorded(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	var got []string
	record := func(e api.Activity) { got = append(got, e.Action+" "+e.Kind+" "+e.Name+": "+e.Message) }
	w.options.RecordActivity = record
	w.build()
	w.do(http.MethodPost, cooldownsPath, `{"target":"*","seconds":60}`)
	w.do(http.MethodPost, cooldownsPath+"?setBy=", `{"target":"*","seconds":10}`) // shorter, so it starts nothing
	w.do(http.MethodDelete, "/v1/proxies/crawl/missing/cooldowns", "")
	w.do(http.MethodDelete, cooldownsPath, "")
	w.do(http.MethodDelete, "/v1/cooldowns?target=shop.example", "")
	want := []string{
		`cooldown Proxy demo: started a cooldown of 60 s for "*"`,
		`cooldown Proxy demo: cleared all cooldowns`,
		`cooldown Cluster proxies: cleared the cooldowns for "shop.example" (cooldowns and pauses: 0)`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestARetiredMemberIsListedAsDraining(t *testing.T) {
	w := newWorld(t, proxy("demo", func(p *crawl.Proxy) {
		p.Annotations = map[string]string{crawl.AnnotationRetiredAt: "2026-03-01T12:00:00Z"}
	}))
	if phase := w.do(http.MethodGet, "/v1/proxies/crawl/demo", "").field(t, "phase"); phase != "Draining" {
		t.Errorf("phase = %v, want Draining", phase)
	}
}

func TestAShorterCooldownIsRefusedUntilTheLongerIsCleared(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	w.do(http.MethodPost, cooldownsPath, `{"seconds":3600}`)
	w.do(http.MethodPost, cooldownsPath, `{"seconds":60}`).wantText(t, http.StatusConflict, "until 2026-03-01 13:00:00 UTC; clear it first")
	w.do(http.MethodDelete, cooldownsPath, "")
	w.do(http.MethodPost, cooldownsPath, `{"seconds":60}`).wantText(t, http.StatusCreated, "12:01:00")
}

func TestAnOperatorsCooldownIsNotAFailure(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	w.do(http.MethodPost, "/v1/leases/"+w.lease(`{"target":"shop.example"}`)+"/report", `{"result":"ok"}`)
	w.do(http.MethodPost, cooldownsPath, `{"target":"shop.example","seconds":60}`)

	var site api.SiteDetails

	w.do(http.MethodGet, "/v1/sites/shop.example", "").into(t, &site)

	if p := site.Proxies[0]; p.Cooldown.SetBy != "tester" || p.DescribeFailure() != "" || site.FailingProxies != 0 {
		t.Errorf("cooldown %+v, failure %q and %d failing proxies; want only a cooldown by tester", p.Cooldown, p.DescribeFailure(), site.FailingProxies)
	}

	w.do(http.MethodGet, "/v1/sites", "").wantText(t, http.StatusOK, `"failingProxies":0`)
}

func TestClearingABanEndsItsFailure(t *testing.T) {
	for path, want := range map[string]string{
		cooldownsPath: "", cooldownsPath + "?target=shop.example": "", "/v1/cooldowns?target=shop.example": "", cooldownsPath + "?target=other.example": "banned",
	} {
		w := newWorld(t, proxy("demo"))
		failure := func() string {
			var site api.SiteDetails

			w.do(http.MethodGet, "/v1/sites/shop.example", "").into(t, &site)

			return site.Proxies[0].DescribeFailure()
		}

		report := "/v1/leases/" + w.lease(`{"target":"shop.example"}`) + "/report"
		w.do(http.MethodPost, report, `{"result":"banned"}`)
		w.do(http.MethodDelete, path, "")

		if got := failure(); got != want {
			t.Errorf("after DELETE %s, failure = %q, want %q", path, got, want)
		}

		w.advance(time.Second)
		w.do(http.MethodPost, report, `{"result":"banned"}`)

		if got := failure(); got != "banned" {
			t.Errorf("after DELETE %s and another ban, failure = %q, want banned", path, got)
		}
	}
}

func TestARestoredCooldownRetainsItsAuthor(t *testing.T) {
	w := newWorld(t, proxy("demo"))

	for query, want := range map[string]any{"": "tester", "?setBy=ann": "ann", "?setBy=": nil} {
		w.do(http.MethodDelete, cooldownsPath, "")

		if got := w.do(http.MethodPost, cooldownsPath+query, `{"seconds":60}`).object(t)["setBy"]; got != want {
			t.Errorf("%q: setBy = %v, want %v", query, got, want)
		}
	}

	if r := w.do(http.MethodPost, cooldownsPath+"?setBy=", `{"seconds":10}`); r.code != http.StatusCreated {
		t.Errorf("restoring a shorter cooldown gave %d %s, want 201", r.code, r.text)
	}
}

func TestABanFollowsTheRulesOfOtherCooldowns(t *testing.T) {
	w := newWorld(t, proxy("demo"))
	w.do(http.MethodPost, cooldownsPath+"?setBy=alice", `{"seconds":3600,"strikes":2}`).wantText(t, http.StatusCreated, `"strikes":2,"trial":false,"setBy":"alice"`)
	w.do(http.MethodPost, cooldownsPath, `{"seconds":60,"strikes":5}`).wantText(t, http.StatusConflict, "longer_cooldown")

	// An older backup adds only its strikes.
	w.do(http.MethodPost, cooldownsPath+"?setBy=", `{"seconds":60,"strikes":3}`).
		wantText(t, http.StatusCreated, `"until":"2026-03-01T13:00:00Z","strikes":3,"trial":false,"setBy":"alice"`)
}
