package plan_test

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

// TestHash makes one change between two plans. Their hashes must differ if and only if the planned change
// differs.
func TestHash(t *testing.T) {
	const widened = `{"spec":{"replicas":2,"selector":{"matchLabels":{"app":"web"}}}}`
	tests := map[string]struct {
		change func(c *cluster, r *plan.Request)
		same   bool
	}{
		"nothing moved": {func(*cluster, *plan.Request) {}, true},
		"its status": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"status":{"observedGeneration":7,"replicas":1}}`, "status")
		}, true},
		"a label of somebody else's": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"metadata":{"labels":{"team":"a"}}}`)
		}, true},
		"a field that stays as it is": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"spec":{"paused":true}}`)
		}, true},
		"somebody wrote what is there already": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, widened)
		}, true},
		"an ignored field": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"spec":{"minReadySeconds":5}}`)
		}, true},
		"the rendered value of an ignored field": {func(c *cluster, r *plan.Request) {
			editRender(c, r, "minReadySeconds: 1", "minReadySeconds: 2")
		}, true},
		"the field that would be changed": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"spec":{"replicas":9}}`)
		}, false},
		"another field that would have to be put back": {func(c *cluster, r *plan.Request) {
			c.patch(r.Set.Objects[0].Unstructured, `{"spec":{"revisionHistoryLimit":1}}`)
		}, false},
		"it was synced": {func(_ *cluster, r *plan.Request) {
			r.After = "2026-01-02T03:04:05Z"
		}, false},
		"what is desired": {func(c *cluster, r *plan.Request) {
			editRender(c, r, "replicas: 3", "replicas: 4")
		}, false},
		"it was deleted and recreated": {func(c *cluster, r *plan.Request) {
			c.delete(r.Set.Objects[0].Unstructured)
			c.apply(c.rendered(hashed))
		}, false},
		"it was deleted": {func(c *cluster, r *plan.Request) {
			c.delete(r.Set.Objects[0].Unstructured)
		}, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.apply(c.rendered(hashed))
			r := c.rendered(hashed)
			r.Ignore = []addons.IgnoredDifference{{Group: "apps", Kind: "Deployment", JSONPointers: []string{"/spec/minReadySeconds"}}}
			editRender(c, &r, "replicas: 2", "replicas: 3")
			first := c.mustPlan(r)
			if first.Counts != (plan.Counts{Update: 1}) {
				t.Fatalf("counts are %+v, want one update", first.Counts)
			}
			test.change(c, &r)
			if second := c.mustPlan(r); (second.Hash == first.Hash) != test.same {
				t.Errorf("the hash stays the same: %v, want %v\nbefore: %+v\nafter: %+v", second.Hash == first.Hash, test.same, first.Items, second.Items)
			}
		})
	}
}

// hashed is the Deployment that the cases of TestHash modify.
var hashed = strings.Replace(deployment, "replicas: 2", "replicas: 2\n  minReadySeconds: 1\n  revisionHistoryLimit: 3", 1)

// editRender replaces text in the render of r's only object.
func editRender(c *cluster, r *plan.Request, from, to string) {
	text := hashed
	if strings.HasPrefix(from, "replicas: 3") || strings.HasPrefix(from, "minReady") {
		text = strings.Replace(text, "replicas: 2", "replicas: 3", 1)
	}
	if !strings.Contains(text, from) {
		c.t.Fatalf("%q is not rendered", from)
	}
	r.Set = c.rendered(strings.Replace(text, from, to, 1)).Set
}

func TestHashOfCreate(t *testing.T) {
	c := newCluster(t)
	service := "apiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: NS}\nspec: {ports: [{port: 80}]}\n"
	first, second := c.mustPlan(c.rendered(service)), c.mustPlan(c.rendered(service))
	if first.Hash != second.Hash {
		t.Error("the server-assigned address is in the hash")
	}
	if other := c.mustPlan(c.rendered(strings.Replace(service, "80", "81", 1))); other.Hash == first.Hash {
		t.Error("the desired port is not in the hash")
	}
}

func TestHashOfPlan(t *testing.T) {
	c := newCluster(t)
	there, back := c.mustPlan(c.rendered(configMap, deployment)), c.mustPlan(c.rendered(deployment, configMap))
	if there.Hash != back.Hash {
		t.Error("the order of rendering is in the hash")
	}
	if one := c.mustPlan(c.rendered(configMap)); one.Hash == there.Hash {
		t.Error("the Deployment is not in the hash")
	}
}
