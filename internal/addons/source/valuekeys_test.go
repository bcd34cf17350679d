package source_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestARenderWithoutValueKeysStaysAsItIs(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", random)

	a := withLookup(w, "color: green")
	old := w.mustRender(a).Render
	old.ValueKeys = nil

	if again := w.mustRender(a, old); again.Known != 0 || again.ValueKeys != nil {
		t.Errorf("known = %d and keys = %v, want the stored render", again.Known, again.ValueKeys)
	}

	stale := old
	stale.Input.Cluster = "another"

	if again := w.mustRender(a, stale); again.Content != old.Content || again.ValueKeys != nil {
		t.Errorf("content = %s and keys = %v, want %s and none", again.Content, again.ValueKeys, old.Content)
	}
}

func TestValueKeysAreBoundedAndHaveNoSecret(t *testing.T) {
	w := newFixture(t)
	w.charts.serve(t, "1.2.3", configMapText("a", "{}"))
	w.secret("vars", "USERS", "{"+canary+": admin}")

	a := parseAddon(t, "git: {path: chart}\nsubstitute: {from: [{secretRef: {name: vars}}]}")
	a.Spec.Source = w.shop().Spec.Source
	a.Spec.Values = "image: {tag: one}\nusers: ${USERS}"

	got := slices.Sorted(maps.Values(w.mustRender(a).ValueKeys))
	if diff := cmp.Diff([]string{"image.tag", "users.<secret>"}, got); diff != "" {
		t.Errorf("keys (-want +got):\n%s", diff)
	}

	var many strings.Builder
	for i := range 5001 {
		fmt.Fprintf(&many, "k%d: 1\n", i)
	}

	if keys := w.mustRender(w.shop(func(s *addons.AddonSpec) { s.Values = many.String() })).ValueKeys; keys != nil {
		t.Errorf("%d keys are recorded, want none above the limit", len(keys))
	}
}
