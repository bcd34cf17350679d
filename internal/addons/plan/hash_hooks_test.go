package plan_test

import (
	"testing"

	"example.com/fairlead/internal/addons/manifest"
)

// An approval binds the plan's hash, so a hook that changes afterwards must change the hash.
func TestHashCoversHooks(t *testing.T) {
	c := newCluster(t)
	hashWith := func(edit func(*manifest.Hook)) string {
		hook := manifest.Hook{Object: c.rendered(configMap).Set.Objects[0], Events: []manifest.Event{manifest.PreInstall}}
		edit(&hook)

		r := c.rendered(deployment)
		r.Set.Hooks = []manifest.Hook{hook}

		return c.mustPlan(r).Hash
	}
	unchanged := func(*manifest.Hook) {}
	approved := hashWith(unchanged)

	for _, test := range []struct {
		name string
		edit func(*manifest.Hook)
		same bool
	}{
		{"nothing", unchanged, true},
		{"the content", func(h *manifest.Hook) { h.Object.Object["data"] = map[string]any{"script": "migrate"} }, false},
		{"the event", func(h *manifest.Hook) { h.Events = []manifest.Event{manifest.PostInstall} }, false},
		{"the weight", func(h *manifest.Hook) { h.Weight++ }, false},
	} {
		if same := hashWith(test.edit) == approved; same != test.same {
			t.Errorf("%s changed: same hash = %t, want %t", test.name, same, test.same)
		}
	}
}
