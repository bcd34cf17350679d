package source_test

import (
	"errors"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/outcome"
)

func TestOnlyFetchedContentIsBlamed(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ fail "no" }}`)

	err := w.renderError(w.shop(), nil)
	if failed, ok := errors.AsType[*outcome.UnplannedError](err); !ok || failed.Revision != "shop-1.0.0" {
		t.Errorf("a broken template: %#v, want an error of revision shop-1.0.0", err)
	}

	w.charts = newSite(t)

	if failed, ok := errors.AsType[*outcome.UnplannedError](w.renderError(w.shop(), nil)); ok {
		t.Errorf("a repository without an index counts as a change: %v", failed)
	}
}

// Each new hash adds a history entry, so retries that changed it would evict the real syncs.
func TestRetriesBlameTheSameContent(t *testing.T) {
	w := newFixture(t)
	hashWith := func(values string) string {
		err := w.renderError(w.shop(func(s *addons.AddonSpec) { s.Values = values }), nil)

		failed, ok := errors.AsType[*outcome.UnplannedError](err)
		if !ok {
			t.Fatalf("no content is blamed for %v", err)
		}

		return failed.Hash
	}

	// Like the violations of a values schema, this message differs between renders.
	w.charts.serve(t, "1.0.0", `{{ fail (randAlpha 20) }}`)

	first := hashWith("a: 1")
	if retry := hashWith("a: 1"); retry != first {
		t.Errorf("hash of a retry = %s, want %s", retry, first)
	}

	if hashWith("a: 2") == first {
		t.Error("other values have the same hash")
	}
}
