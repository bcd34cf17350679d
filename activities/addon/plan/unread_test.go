package plan_test

import (
	"testing"

	"example.com/fairlead/activities/addon/plan"
)

func TestAFirstInstallFindsObjectsThatExist(t *testing.T) {
	c := newCluster(t)
	c.apply(c.rendered(
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: edited, namespace: NS}, data: {v: old}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: fixed, namespace: NS}, data: {v: old}, immutable: true}"))
	r := c.rendered(
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: edited, namespace: NS}, data: {v: new}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: fixed, namespace: NS}, data: {v: new}, immutable: true}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: added, namespace: NS}}")
	r.Chart = true
	if got, want := c.mustPlan(r).Counts, (plan.Counts{Create: 1, Update: 1, Replace: 1, Blocked: 1}); got != want {
		t.Errorf("counts are %+v, want %+v", got, want)
	}
}
