package plan_test

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/restmapper"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/plan"
)

// eventually polls until done, and fails the test if that takes too long.
func eventually(t *testing.T, done func() bool) {
	t.Helper()
	deadline := time.After(time.Minute)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !done() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal("the condition was not met within a minute")
		}
	}
}

// eventuallyPlanned plans r until the named item is unverified, because the API server takes a moment to
// register a webhook.
func eventuallyPlanned(c *cluster, r plan.Request, name string) (p *plan.Plan) {
	c.t.Helper()
	eventually(c.t, func() bool {
		p = c.mustPlan(r)
		return itemOf(c.t, p, name).Unverified != ""
	})
	return p
}

func itemOf(t *testing.T, p *plan.Plan, name string) plan.Item {
	t.Helper()
	for _, i := range p.Items {
		if i.ID.Name == name {
			return i
		}
	}
	t.Fatalf("the plan has no item for %s: %+v", name, p.Items)
	return plan.Item{}
}

func newMapper(t *testing.T) meta.RESTMapper {
	t.Helper()
	apis, err := discovery.NewDiscoveryClientForConfig(localtest.ControlPlane(t))
	if err != nil {
		t.Fatal(err)
	}
	return restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(apis))
}

// newStaleMapper returns a mapper that never refreshes its discovery data.
func newStaleMapper(t *testing.T) meta.RESTMapper {
	t.Helper()
	apis, err := discovery.NewDiscoveryClientForConfig(localtest.ControlPlane(t))
	if err != nil {
		t.Fatal(err)
	}
	groups, err := restmapper.GetAPIGroupResources(apis)
	if err != nil {
		t.Fatal(err)
	}
	return restmapper.NewDiscoveryRESTMapper(groups)
}
