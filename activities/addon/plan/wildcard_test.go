package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/apply"
	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestARepeatedSyncMovesIgnoredValuesOnce(t *testing.T) {
	const list = "/spec/template/spec/tolerations/"

	tolerating := func(first, second string) string {
		return deployment + "      tolerations: [" + first + ", " + second + "]\n"
	}

	for name, tt := range map[string]struct {
		a, b, tuned, want string
		warns             bool
	}{
		"items that differ only in the ignored field": {
			a: "{key: a, value: one}", b: "{key: a, value: two}",
			tuned: `[{"key": "a", "value": "tuned"}, {"key": "a", "value": "two"}]`,
			want:  "[map[key:a value:two] map[key:a value:tuned]]",
		},
		"items with two ignored fields": {
			a: "{key: a, value: one, effect: NoExecute}", b: "{key: b, value: two, effect: NoExecute}",
			tuned: `[{"key": "a", "value": "tuned", "effect": "NoSchedule"}, {"key": "b", "value": "other", "effect": "NoSchedule"}]`,
			want:  "[map[effect:NoSchedule key:b value:other] map[effect:NoSchedule key:a value:tuned]]",
		},
		"items that nothing tells apart": {
			a: "{key: a, value: one}", b: "{key: a, value: two}",
			tuned: `[{"key": "a", "value": "tuned"}, {"key": "a", "value": "other"}]`,
			want:  "[map[key:a value:tuned] map[key:a value:other]]",
			warns: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			from := tolerating(tt.a, tt.b)

			c := newCluster(t)
			c.apply(c.rendered(from))
			c.edit("tuner", from, `[{"op": "replace", "path": "/spec/template/spec/tolerations", "value": `+tt.tuned+`}]`)

			check := func(step string) {
				got, _, _ := unstructured.NestedSlice(c.live(c.object(from).Unstructured).Object, "spec", "template", "spec", "tolerations")
				if fmt.Sprint(got) != tt.want {
					t.Fatalf("after %s, tolerations = %v, want %s", step, got, tt.want)
				}
			}

			r := c.upgrade(from, tolerating(tt.b, tt.a))
			r.Ignore = []addons.IgnoredDifference{{Group: "*", Kind: "*", JSONPointers: []string{list + "*/value", list + "*/effect"}}}

			p := c.mustPlan(r)
			if warning := p.Items[0].Warning; (warning != "") != tt.warns {
				t.Errorf("warning = %q, want one: %t", warning, tt.warns)
			}

			recheck := r
			recheck.Before.Objects = nil
			applier := apply.Applier{Planner: c.Planner, OverwritesDrift: func(manifest.ID) bool { return true }}

			for _, step := range []string{"the apply", "its retry"} {
				if _, err := applier.Apply(t.Context(), recheck, p, r.Set.Objects); err != nil {
					t.Fatalf("%s: %v", step, err)
				}

				check(step)
			}

			c.sync(r)
			check("a new plan of the unfinished sync")
		})
	}
}

func TestAWildcardLeavesTheChangesOfAControllerAlone(t *testing.T) {
	const list = "/spec/template/spec/tolerations"

	for name, tt := range map[string]struct {
		rendered, tuned string
		pointers        []string
	}{
		"values that it exchanges beside another ignored field": {
			rendered: "[{key: a, value: one, effect: NoExecute}, {key: a, value: two, effect: NoSchedule}]",
			tuned:    `[{"key": "a", "value": "one", "effect": "NoSchedule"}, {"key": "a", "value": "two", "effect": "NoExecute"}]`,
			pointers: []string{list + "/*/value", list + "/*/effect"},
		},
		"items that it reorders in an ignored list": {
			rendered: "[{key: a, value: one}, {key: b, value: two}]",
			tuned:    `[{"key": "b", "value": "two"}, {"key": "a", "value": "one"}]`,
			pointers: []string{list + "/*/value", list},
		},
	} {
		t.Run(name, func(t *testing.T) {
			from := deployment + "      tolerations: " + tt.rendered + "\n"

			c := newCluster(t)
			c.apply(c.rendered(from))
			c.edit("tuner", from, `[{"op": "replace", "path": "`+list+`", "value": `+tt.tuned+`}]`)

			tolerations := func() string {
				items, _, _ := unstructured.NestedSlice(c.live(c.object(from).Unstructured).Object, "spec", "template", "spec", "tolerations")
				return fmt.Sprint(items)
			}

			want := tolerations()

			for step, to := range []string{from, from + "      hostname: b\n"} {
				r := c.upgrade(from, to)
				r.Ignore = []addons.IgnoredDifference{{Group: "*", Kind: "*", JSONPointers: tt.pointers}}
				c.sync(r)

				if got := tolerations(); got != want {
					t.Fatalf("after sync %d, tolerations = %s, want %s", step, got, want)
				}
			}
		})
	}
}

func TestASyncRefillsAnEmptiedListWithAWildcard(t *testing.T) {
	const routes = "routes: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}"

	from := strings.Replace(named("routed", widget), "small", "small, routes: [{host: a, weight: 1}]", 1)

	c := newCluster(t)
	c.established(strings.Replace(named("routed", widgets), "size: {type: string}", "size: {type: string}\n              "+routes, 1))
	c.apply(c.rendered(from))
	c.edit("tuner", from, `[{"op": "replace", "path": "/spec/routes", "value": []}]`)

	r := c.upgrade(from, strings.Replace(from, "small", "large", 1))
	r.Ignore = []addons.IgnoredDifference{{Group: "*", Kind: "*", JSONPointers: []string{"/spec/routes/*/weight"}}}
	c.sync(r)

	got, _, _ := unstructured.NestedSlice(c.live(c.object(from).Unstructured).Object, "spec", "routes")
	if want := "[map[host:a weight:1]]"; fmt.Sprint(got) != want {
		t.Errorf("routes = %v, want %s", got, want)
	}
}
