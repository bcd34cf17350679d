package plan_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

type bundlingChart struct{ plan.Others }

func (bundlingChart) Holds(context.Context, string, manifest.ID, types.UID) (plan.Hold, error) {
	return plan.Bundled, nil
}

// The client is a fake, because an API server does not let a test choose an object's age.
func TestNarrowingABundledCRDNeedsApprovalExceptInANewCluster(t *testing.T) {
	crd := func(addon, fields string) manifest.Object {
		objects, err := manifest.Parse("crd.yaml", fmt.Appendf(nil, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: routes.example.com, labels: {rendimiento.ai/addon: %s}}
spec:
  group: example.com
  names: {plural: routes, kind: Route}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {properties: {%s}}}}]`, addon, fields))
		if err != nil {
			t.Fatal(err)
		}

		return objects[0]
	}

	for age, want := range map[time.Duration]string{
		time.Minute:    "",
		24 * time.Hour: "the change drops field v1 .b, which the chart of the add-on chart has installed",
	} {
		narrower := crd("folder", "a: {}")
		live := crd("chart", "a: {}, b: {}")
		live.SetCreationTimestamp(metav1.NewTime(time.Now().Add(-age)))

		lists := map[schema.GroupVersionResource]string{{Group: "example.com", Version: "v1", Resource: "routes"}: "RouteList"}
		cluster := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists, live.Unstructured)
		cluster.PrependReactor("patch", "*", func(clienttesting.Action) (bool, runtime.Object, error) { return true, narrower.DeepCopy(), nil })

		mapper := meta.NewDefaultRESTMapper(nil)
		mapper.Add(live.GroupVersionKind(), meta.RESTScopeRoot)
		planner := plan.Planner{Client: cluster, Mapper: mapper, Hash: func(data []byte) string { return string(data) }}

		p, err := planner.Plan(t.Context(), plan.Request{Addon: "folder", Set: manifest.Set{Objects: []manifest.Object{narrower}}, Others: bundlingChart{}})
		if err != nil {
			t.Fatal(err)
		}

		if item := p.Items[0]; item.Approval != want || item.Blocked != "" {
			t.Errorf("after %s: approval = %q and blocked = %q, want the approval %q", age, item.Approval, item.Blocked, want)
		}
	}
}
