package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/plan"
)

func TestNothingIsDeletedForASuccessorThatExceedsAQuota(t *testing.T) {
	service := func(name, kind string) string {
		return "{apiVersion: v1, kind: Service, metadata: {name: " + name + ", namespace: NS}, spec: {type: " + kind + ", ports: [{port: 80}]}}"
	}
	pod := func(name, cpu string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: " + name + ", namespace: NS}, spec: {containers: [{name: a, image: a, resources: {requests: {cpu: " + cpu + "}}}]}}"
	}
	const services, balancers, cpu = `{"hard":{"services":"1"},"used":{"services":"1"}}`,
		`{"hard":{"services.loadbalancers":"1"},"used":{"services.loadbalancers":"1"}}`, `{"hard":{"requests.cpu":"2"},"used":{"requests.cpu":"1500m"}}`
	for name, tt := range map[string]struct {
		old, next string
		quotas    []string
		refusal   string
	}{
		"a renamed Service":            {service("old", "ClusterIP"), service("new", "ClusterIP"), []string{services, balancers}, ""},
		"a renamed load balancer":      {service("old", "LoadBalancer"), service("new", "LoadBalancer"), []string{balancers}, ""},
		"a new load balancer":          {service("old", "ClusterIP"), service("new", "LoadBalancer"), []string{balancers}, "services.loadbalancers=1"},
		"the second of two quotas":     {service("old", "ClusterIP"), service("new", "LoadBalancer"), []string{services, balancers}, "services.loadbalancers=1"},
		"a replaced Pod that fits":     {pod("a", "1"), pod("a", "1500m"), []string{cpu}, ""},
		"a replaced Pod that does not": {pod("a", "1"), pod("a", "1600m"), []string{cpu}, "allows requests.cpu=2, and this change needs 2100m"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.apply(c.rendered("{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: NS}}"))
			old, r := c.rendered(tt.old), c.rendered(tt.next)
			c.apply(old)
			r.Prune, r.ReplaceAllowed = true, true
			r.Previous = []plan.Owned{{ID: old.Set.Objects[0].ID(), UID: c.uid(old.Set.Objects[0].Unstructured)}}
			for i, status := range tt.quotas { // no controller runs, so the test writes the status
				quota := c.object(fmt.Sprintf("{apiVersion: v1, kind: ResourceQuota, metadata: {name: q%d, namespace: NS}, spec: %s}", i, status[:strings.Index(status, `,"used"`)]+"}"))
				c.applyAs("test", quota.Unstructured)
				c.patch(quota.Unstructured, `{"status":`+status+`}`, "status")
			}
			var err error
			eventually(t, func() bool { // the API server takes a moment to see the quotas
				var p *plan.Plan
				p, err = c.Plan(t.Context(), r)
				if err != nil {
					return !strings.Contains(err.Error(), "status unknown")
				}
				return itemOf(t, p, r.Set.Objects[0].GetName()).Unverified != ""
			})
			if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("error %v, want %q", err, tt.refusal)
			}
		})
	}
}
