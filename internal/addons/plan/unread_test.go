package plan_test

import (
	"fmt"
	"testing"

	"example.com/fairlead/internal/addons/plan"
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

func TestAFirstInstallLeavesTheReplicasOfAnAutoscaledDeployment(t *testing.T) {
	const web = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: NS}, spec: {replicas: %d,
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}`
	c := newCluster(t)
	c.apply(c.rendered(fmt.Sprintf(web, 5), autoscaler))
	r := c.rendered(fmt.Sprintf(web, 1))
	r.Chart = true
	if got, want := c.mustPlan(r).Counts, (plan.Counts{Unchanged: 1}); got != want {
		t.Errorf("counts are %+v, want %+v", got, want)
	}
}
