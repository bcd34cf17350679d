package console_test

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTheValuesOfOneSiteDoNotReachAnother(t *testing.T) {
	for target, want := range map[string]string{"b.example": "perMinute=5&maxConcurrent=7&inherit=true", "new.example": "maxConcurrent=7&inherit=true"} {
		w := newFormWorld(t)
		w.callAPI(`PATCH /v1/targets/shop.example {"perMinute":60,"includeSubdomains":true}`, nil)
		w.callAPI(`PATCH /v1/targets/b.example {"perMinute":5,"maxConcurrent":2}`, nil)

		form := w.open("/forms/limit-site?target=shop.example", "target")
		form.inputs.Set("target", target)
		form.inputs.Set("maxConcurrent", "7")

		status, page := w.post(form)
		if status != http.StatusConflict {
			t.Fatalf("%s: status %d, want 409 and the form with that site's settings", target, status)
		}

		w.post(w.parseForm(page, form.action, "target"))

		stored := storedSite(w, url.Values{"target": {target}})
		maps.DeleteFunc(stored, func(name string, _ []string) bool { return name == "target" || strings.HasPrefix(name, "ban") })

		if diff := cmp.Diff(query(t, want), stored); diff != "" {
			t.Errorf("%s (-want +stored):\n%s", target, diff)
		}
	}
}

func TestSpacesAroundTheShownSiteDoNotMakeItAnother(t *testing.T) {
	w := newFormWorld(t)
	w.callAPI(`PATCH /v1/targets/shop.example {"perMinute":60}`, nil)

	form := w.open("/forms/limit-site?target=shop.example", "target")
	form.inputs.Set("target", "shop.example ")
	form.inputs.Set("perMinute", "70")
	w.post(form)

	if got := storedSite(w, url.Values{"target": {"shop.example"}}); got.Get("perMinute") != "70" {
		t.Errorf("stored %v, want the new rate", got)
	}
}

func TestTheSizeFormStoresTheShownSizeOrRefuses(t *testing.T) {
	marksMax := regexp.MustCompile(`<input name="max"[^>]* aria-invalid`)

	for _, c := range []struct {
		seed, typed, want string
		status            int
	}{
		{`"replicas":2}`, "replicas=&idleAfter=5m", "replicas=&idleAfter=5m0s", http.StatusSeeOther},
		{`"replicas":2}`, "replicas=&wakeTo=1", "replicas=&wakeTo=1", http.StatusSeeOther},
		{`"min":2,"max":3,"wakeTo":1}`, "min=0", "min=0&wakeTo=1", http.StatusSeeOther},
		{`"min":0,"max":5,"wakeTo":4}`, "max=3", "max=5&wakeTo=4", http.StatusUnprocessableEntity},
		{`"min":0,"max":5,"wakeTo":4}`, "replicas=2", "replicas=2&wakeTo=", http.StatusSeeOther},
	} {
		w := newFormWorld(t)
		w.callAPI(strings.ReplaceAll(newPool, "NAME", "eu")+c.seed, nil)

		form := w.open("/forms/size-pool?namespace=default&name=eu", "replicas")
		maps.Copy(form.inputs, query(t, c.typed))

		status, page := w.post(form)
		if status != c.status {
			t.Errorf("%s: status %d, want %d", c.typed, status, c.status)
		}

		if status != http.StatusSeeOther && !marksMax.MatchString(page) {
			t.Errorf("%s: the refusal does not mark max:\n%s", c.typed, page)
		}

		stored := storedPool(w, form.inputs)

		for name, want := range query(t, c.want) {
			if stored.Get(name) != want[0] {
				t.Errorf("%s: stored %s = %q, want %q", c.typed, name, stored.Get(name), want[0])
			}
		}
	}
}
