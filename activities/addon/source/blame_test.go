package source_test

import (
	"errors"
	"testing"

	"example.com/fairlead/internal/pkg/unplanned"
)

func TestOnlyFetchedContentIsBlamed(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.0.0", `{{ fail "no" }}`)

	err := w.renderError(w.shop(), nil)
	if failed, ok := errors.AsType[*unplanned.Error](err); !ok || failed.Revision != "shop-1.0.0" {
		t.Errorf("a broken template: %#v, want an error of revision shop-1.0.0", err)
	}

	w.charts = newSite(t)

	if failed, ok := errors.AsType[*unplanned.Error](w.renderError(w.shop(), nil)); ok {
		t.Errorf("a repository without an index counts as a change: %v", failed)
	}
}
