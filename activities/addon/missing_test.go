package addon_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/outcome"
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
	w.Previewer.Cluster.Mapper = meta.MultiRESTMapper{stale}

	_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})

	want := fmt.Sprintf("Late.v1.%s.test", w.ns)
	if failure, ok := errors.AsType[*outcome.UnplannedError](err); !ok || failure.Missing != want {
		t.Errorf("error = %#v, want %s to be missing", err, want)
	}
}

func TestAnAddonIsRetriedOnceItsNamespaceHasTerminated(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: NS-old}}")
	old := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.ns + "-old", Finalizers: []string{"example.com/hold"}}}
	w.must(w.admin.Create(t.Context(), old))
	w.must(w.admin.Delete(t.Context(), old))

	entry := "terminating-namespace/" + old.Name

	eventually.Until(t, "the preview reports "+entry, func() bool {
		_, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation})
		failure, ok := errors.AsType[*outcome.UnplannedError](err)

		return ok && failure.Missing == entry
	})

	// Both are checked in one pass, in the order of their names.
	lacking := func(name, entry string) *addons.Addon {
		return syncedAddon(name, func(a *addons.Addon) { a.Status.Missing = []string{entry} })
	}
	workflows := &fakeWorkflows{}
	w.Workflows = workflows
	w.Log = localtest.Quiet()
	w.Previewer.Directory.Cache = fake.NewClientBuilder().WithScheme(w.admin.Scheme()).WithObjects(lacking("a", entry), lacking("b", entry+"-gone")).Build()

	var watching sync.WaitGroup

	ctx, cancel := context.WithCancel(t.Context())
	watching.Go(func() { watch.Waits(ctx, w.Activities) })
	eventually.Until(t, "an add-on is retried", func() bool {
		workflows.mu.Lock()
		defer workflows.mu.Unlock()

		return len(workflows.moved) > 0
	})
	cancel()
	watching.Wait()

	if !slices.Equal(workflows.moved, []string{"b"}) {
		t.Errorf("retried add-ons = %q, want only b, whose Namespace is gone", workflows.moved)
	}
}

// lateScope leaves the objects of its first render without a namespace, as if their kind were not served yet.
type lateScope struct {
	preview.Sources

	served bool
}

func (s *lateScope) Render(ctx context.Context, a *addons.Addon, known ...storage.Render) (source.Rendered, error) {
	r, err := s.Sources.Render(ctx, a, known...)
	if !s.served {
		r.Set.Objects[0].SetNamespace("")
	}

	s.served = true

	return r, err
}

func TestAKindThatAppearsDuringAPreviewDoesNotFailIt(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	w.Previewer.Sources = &lateScope{Sources: w.Previewer.Sources}

	if p := w.preview(); p.Counts.Create != 1 {
		t.Errorf("counts = %+v, want 1 creation", p.Counts)
	}
}
