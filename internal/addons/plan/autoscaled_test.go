package plan_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

// withoutReplicas is a Deployment that leaves its replicas to an autoscaler.
var withoutReplicas = strings.Replace(deployment, "replicas: 2", "", 1)

// The autoscaler is in the set but not yet in the cluster when its Deployment is applied. The live replicas
// must still be preserved.
func TestAutoscalerAddedInTheSamePlanPreservesReplicas(t *testing.T) {
	for name, text := range map[string]string{"replicas are rendered still": deployment, "replicas are rendered no more": withoutReplicas} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.apply(c.rendered(strings.Replace(deployment, "replicas: 2", "replicas: 3", 1)))
			r := c.rendered(strings.Replace(text, "web:1", "web:2", 1), autoscaler)
			planned := itemOf(t, c.mustPlan(r), "web")
			var lists atomic.Int32
			fresh, body, err := c.intercepted(func(request *http.Request) func() {
				if strings.HasSuffix(request.URL.Path, "/horizontalpodautoscalers") {
					lists.Add(1)
				}
				return noop
			}).Rechecks(r).Item(t.Context(), planned)
			if err != nil {
				t.Fatal(err)
			}
			if fresh.Hash != planned.Hash || fresh.Action != plan.Update || lists.Load() != 0 {
				t.Errorf("after %d lists it is %+v\nwas %+v", lists.Load(), fresh, planned)
			}
			c.applyAs(addons.FieldManager, body)
			if got := c.live(body).Object["spec"].(map[string]any)["replicas"]; got != int64(3) {
				t.Errorf("it has %v replicas, had 3", got)
			}
		})
	}
}

func TestReplicasAreLeftToAnAutoscalerOfTheCluster(t *testing.T) {
	c := newCluster(t)
	c.apply(c.rendered(deployment))
	c.apply(c.rendered(autoscaler))
	if i := c.onlyItem(c.rendered(withoutReplicas)); i.Action != plan.Unchanged {
		t.Errorf("it is planned as %+v", i)
	}
}
