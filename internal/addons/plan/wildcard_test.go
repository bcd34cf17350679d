package plan_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

const tolerations = "/spec/template/spec/tolerations"

// tolerating returns a Deployment whose tolerations, a list without keys, are given as in "a=1 b=2".
func tolerating(items string) string {
	return deployment + "      tolerations: " + tolerationsOf(items) + "\n"
}

func tolerationsOf(items string) string {
	var all []string

	for item := range strings.FieldsSeq(items) {
		if key, value, ok := strings.Cut(item, "="); ok {
			all = append(all, fmt.Sprintf(`{"key": %q, "value": %q}`, key, value))
		} else {
			all = append(all, fmt.Sprintf(`{"key": %q}`, key))
		}
	}

	return "[" + strings.Join(all, ", ") + "]"
}

func (c *cluster) setTolerations(items string) {
	c.t.Helper()
	c.edit("tuner", deployment, `[{"op": "add", "path": "`+tolerations+`", "value": `+tolerationsOf(items)+`}]`)
}

func (c *cluster) wantTolerations(step, want string) {
	c.t.Helper()

	var got []string

	items, _, _ := unstructured.NestedSlice(c.live(c.object(deployment).Unstructured).Object, "spec", "template", "spec", "tolerations")
	for _, item := range items {
		fields, _ := item.(map[string]any)
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%v=%v", fields["key"], fields["value"]), "=<nil>"))
	}

	if strings.Join(got, " ") != want {
		c.t.Errorf("after %s, tolerations = %v, want %s", step, got, want)
	}
}

func ignoring(r plan.Request, pointers ...string) plan.Request {
	r.Ignore = []addons.IgnoredDifference{{Group: "*", Kind: "*", JSONPointers: pointers}}
	return r
}

func TestAWildcardInAListWithoutKeys(t *testing.T) {
	const asks, warns = "asks", "warns"

	for name, tt := range map[string]struct {
		applied, live, next, want, reports string
		change                             func(*plan.Request)
	}{
		"an edit in place":               {applied: "a=1 b=2", live: "a=9 b=2", next: "c=1 b=3", want: "c=9 b=2"},
		"a swap of the other fields":     {applied: "a=1 b=2", live: "a=9 b=2", next: "b=1 a=2", want: "b=9 a=2"},
		"duplicates":                     {applied: "a=1 a=1 b=2", live: "a=9 a=8 b=2", next: "a=1 a=1 c=2", want: "a=9 a=8 c=2"},
		"a value that the source lacks":  {applied: "a b", live: "a=9 b", next: "a c", want: "a=9 c"},
		"a move":                         {applied: "a=1 b=2", live: "a=1 b=2", next: "b=2 a=1", want: "b=2 a=1"},
		"a move of a changed value":      {applied: "a=1 b=2", live: "a=9 b=2", next: "b=2 a=1", want: "b=2 a=1", reports: asks},
		"a move of exchanged values":     {applied: "a=1 b=2", live: "a=2 b=1", next: "b=2 a=1", want: "b=2 a=1", reports: asks},
		"an insertion":                   {applied: "a=1", live: "a=1", next: "c=3 a=2", want: "c=3 a=2"},
		"an insertion beside a change":   {applied: "a=1", live: "a=9", next: "a=1 c=3", want: "a=1 c=3", reports: asks},
		"a value copied into the source": {applied: "a=1", live: "a=9", next: "c=3 a=9", want: "c=3 a=9"},
		"an edit beside an added value":  {applied: "a=1", live: "a=1 x=9", next: "c=1", want: "c=1", reports: asks},
		"an edit beside an added item":   {applied: "a=1", live: "x a=1", next: "c=1", want: "c=1"},
		"drift in place":                 {applied: "a=1", live: "x=9", next: "a=1", want: "a=9"},
		"drift that removes an item":     {applied: "a=1 b=2", live: "b=2", next: "a=1 b=2", want: "a=1 b=2"},
		"drift that reorders":            {applied: "a=1 b=2", live: "b=2 a=1", next: "a=1 b=2", want: "a=1 b=2"},
		"drift that reorders and tunes":  {applied: "a=1 b=2", live: "b=8 a=9", next: "a=1 b=2", want: "b=8 a=9", reports: warns},
		"drift that adds an item":        {applied: "a=1", live: "a=9 x", next: "a=1", want: "a=9 x", reports: warns},
		"a list that only others set":    {live: "x=9", want: "x=9"},
		"an upgrade that skips the list": {applied: "a=1", live: "a=9 x", next: "a=1", want: "a=9 x", reports: warns, change: func(r *plan.Request) {
			r.Applied = false
			r.Before = r.Set
		}},
		"an automatic rollback": {
			applied: "a=1 b=2", live: "a=9 b=2", next: "b=2 a=1", want: "a=9 b=2", reports: warns,
			change: func(r *plan.Request) { r.Rollback = true },
		},
		"a requested rollback": {applied: "a=1 b=2", live: "a=9 b=2", next: "b=2 a=1", want: "b=2 a=1", reports: asks, change: func(r *plan.Request) {
			r.Rollback = true
			r.RollbackRequested = true
		}},
	} {
		t.Run(name, func(t *testing.T) {
			manifestOf := func(items string) string { return strings.TrimSuffix(tolerating(items), "      tolerations: []\n") }

			c := newCluster(t)
			c.apply(c.rendered(manifestOf(tt.applied)))
			c.setTolerations(tt.live)
			c.edit("tuner", deployment, `[{"op": "replace", "path": "`+containers+`0/image", "value": "drifted"}]`)

			r := ignoring(c.upgrade(manifestOf(tt.applied), manifestOf(tt.next)), tolerations+"/*/value")
			if tt.change != nil {
				tt.change(&r)
			}

			p := c.mustPlan(r)
			item := p.Items[0]
			lost := harmgate.Finding{Kind: harmgate.LostIgnoredValue, Place: item.ID.String() + " " + tolerations}

			if lost.In(item.Findings) != (tt.reports == asks) || strings.Contains(item.Warning, tolerations+" is left") != (tt.reports == warns) {
				t.Errorf("findings = %v and warning = %q, want that it %s", item.Findings, item.Warning, cmp.Or(tt.reports, "reports nothing"))
			}

			// The request of an apply describes neither the applied render nor a rollback.
			recheck := ignoring(c.rendered(manifestOf(tt.next)), tolerations+"/*/value")
			recheck.Applied = r.Applied
			applier := apply.Applier{Planner: c.Planner}

			for _, step := range []string{"the apply", "its retry"} {
				if _, err := applier.Apply(t.Context(), recheck, p, r.Set.Objects); err != nil {
					t.Fatalf("%s: %v", step, err)
				}

				c.wantTolerations(step, tt.want)
			}

			if again := c.onlyItem(r); again.Action != plan.Unchanged {
				t.Errorf("a new plan of the unfinished sync has the item %+v, want it unchanged", again)
			}
		})
	}
}

func TestAnAutomaticSyncOverwritesNoValueThatChangedAfterItsPlan(t *testing.T) {
	for next, live := range map[string]string{"b=2 a=1": "a=9 b=2", "c=1 b=2": "a=9 b=2 x"} {
		c := newCluster(t)
		c.apply(c.rendered(tolerating("a=1 b=2")))

		r := ignoring(c.upgrade(tolerating("a=1 b=2"), tolerating(next)), tolerations+"/*/value")
		p := c.mustPlan(r)
		c.setTolerations(live)

		applier := apply.Applier{Planner: c.Planner, OverwritesDrift: func(manifest.ID) bool { return true }}
		if _, err := applier.Apply(t.Context(), r, p, r.Set.Objects); !errors.As(err, new(*apply.MovedError)) {
			t.Errorf("the apply of %s returned %v, want a MovedError", next, err)
		}

		c.wantTolerations("the apply of "+next, live)
	}
}

func TestNestedWildcardsPairEachLevel(t *testing.T) {
	const backends = "/spec/rules/*/http/paths/*/backend/service/name"

	ingress := func(host string, paths ...string) string {
		for i, path := range paths {
			paths[i] = "{path: " + path + ", pathType: Prefix, backend: {service: {name: blue, port: {number: 80}}}}"
		}

		return "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: NS}, spec: {rules: [{host: " + host + ", http: {paths: [" + strings.Join(paths, ", ") + "]}}]}}"
	}
	from := ingress("shop.test", "/a")

	c := newCluster(t)
	c.apply(c.rendered(from))
	c.edit("tuner", from, `[{"op": "replace", "path": "`+strings.ReplaceAll(backends, "*", "0")+`", "value": "green"}]`)

	item := c.onlyItem(ignoring(c.upgrade(from, ingress("shop.test", "/a", "/b")), backends))
	if len(item.Findings) != 1 || !strings.HasSuffix(item.Findings[0].Place, " /spec/rules/0/http/paths") || strings.Contains(item.Findings[0].Message, "green") {
		t.Errorf("the findings for a new path are %v, want one that names the paths, and no value", item.Findings)
	}

	c.sync(ignoring(c.upgrade(from, ingress("store.test", "/b")), backends))

	if got := fmt.Sprint(c.live(c.object(from).Unstructured).Object["spec"]); !strings.Contains(got, "green") || !strings.Contains(got, "store.test") {
		t.Errorf("after an edit in place, spec = %s, want the new host and the live backend", got)
	}
}

func TestAnIgnoredValueInAnAddedMapIsNotDropped(t *testing.T) {
	const ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: NS}, spec: {rules: [{host: %s}]}}"

	from := fmt.Sprintf(ingress, "a.test")
	c := newCluster(t)
	c.apply(c.rendered(from))
	c.edit("router", from, `[{"op": "add", "path": "/spec/rules/0/http",
		"value": {"paths": [{"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 80}}}}]}}]`)

	if drift := c.onlyItem(ignoring(c.upgrade(from, from), "/spec/rules/*/http/paths")); drift.Action != plan.Unchanged {
		t.Errorf("without an edit, the item is %+v, want it unchanged", drift)
	}

	if edit := c.onlyItem(ignoring(c.upgrade(from, fmt.Sprintf(ingress, "b.test")), "/spec/rules/*/http/paths")); len(edit.Findings) != 1 {
		t.Errorf("after an edit, the findings are %v, want one", edit.Findings)
	}
}

func TestADefaultIsNotAChangedValue(t *testing.T) {
	policy := func(ports string) string {
		return "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web, namespace: NS}, spec: {podSelector: {}, ingress: [{ports: [" + ports + "]}]}}"
	}

	c := newCluster(t)
	c.apply(c.rendered(policy("{port: 80}")))

	item := c.sync(ignoring(c.upgrade(policy("{port: 80}"), policy("{port: 53, protocol: UDP}, {port: 81}")), "/spec/ingress/*/ports/*/protocol"))
	if item.Action != plan.Update || len(item.Findings) > 0 {
		t.Errorf("item = %+v, want an update without findings", item)
	}
}

func TestAWildcardStandsForEveryKeyOfAMap(t *testing.T) {
	const text = "{apiVersion: v1, kind: ConfigMap, metadata: {name: cert, namespace: NS}, data: {key: placeholder, removed: a}}"

	c := newCluster(t)
	c.apply(c.rendered(text))
	c.patch(c.object(text).Unstructured, `{"metadata": {"labels": null}, "data": {"key": "issued", "removed": null, "added": "b"}}`)
	c.sync(ignoring(c.upgrade(text, text), "/data/*", "/metadata/labels/*"))

	live := c.live(c.object(text).Unstructured)
	if got, want := fmt.Sprint(live.Object["data"]), "map[added:b key:issued]"; got != want || live.GetLabels()[addons.LabelAddon] == "" {
		t.Errorf("data = %s and labels = %v, want %s and the add-on's label", got, live.GetLabels(), want)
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
