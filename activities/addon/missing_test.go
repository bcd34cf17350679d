package addon_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/look"
	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/unplanned"
	"example.com/fairlead/temporal/wire"
)

func TestAKindThatDiscoveryStillLacksIsMissing(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: lates.NS.test}
spec:
  group: NS.test
  scope: Namespaced
  names: {plural: lates, kind: Late}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`,
		"{apiVersion: NS.test/v1, kind: Late, metadata: {name: a, namespace: NS}}")
	w.syncOnce()

	stale := meta.NewDefaultRESTMapper(nil)
	stale.Add(schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}, meta.RESTScopeRoot)
	w.Look.Cluster.Mapper = meta.MultiRESTMapper{stale}

	_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})

	want := fmt.Sprintf("Late.v1.%s.test", w.ns)
	if failure, ok := errors.AsType[*unplanned.Error](err); !ok || failure.Missing != want {
		t.Errorf("error = %#v, want %s to be missing", err, want)
	}
}

// lateScope leaves the objects of its first render without a namespace, as if their kind were not served yet.
type lateScope struct {
	look.Sources

	served bool
}

func (s *lateScope) Render(ctx context.Context, a *addons.Addon, known ...kept.Render) (source.Rendered, error) {
	r, err := s.Sources.Render(ctx, a, known...)
	if !s.served {
		r.Set.Objects[0].SetNamespace("")
	}

	s.served = true

	return r, err
}

func TestAKindThatAppearsDuringAPreviewDoesNotFailIt(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	w.Look.Sources = &lateScope{Sources: w.Look.Sources}

	if p := w.preview(); p.Counts.Create != 1 {
		t.Errorf("counts = %+v, want 1 creation", p.Counts)
	}
}
