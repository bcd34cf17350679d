package health

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Each is like Check, but returns one verdict per object. Its messages may contain secrets. A healthy object
// has a message only if nothing is known about its health.
func Each(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) ([]Verdict, error) {
	kinds, verdicts := mapKinds(ctx, mapper, objects), make([]Verdict, len(objects))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelReads)
	for i, o := range objects {
		g.Go(func() error {
			v, live, err := checkObject(ctx, reader, kinds[o.GroupKind], o)
			if err != nil {
				return fmt.Errorf("check the health of %s: %w", o.ID, err)
			}
			if v.Status != addons.HealthHealthy {
				if cause := podProblem(ctx, reader, finding{id: o.ID, selector: selectorOf(live)}); cause != "" {
					v.Message += "; " + cause
				}
			}
			if v.Status == addons.HealthHealthy && kinds[o.GroupKind].check == nil && isOpaque(live) {
				v.Message = "assumed healthy: it has no Ready or Available condition, and healthChecks has no entry for its kind"
			}
			verdicts[i] = v
			return nil
		})
	}
	return verdicts, g.Wait()
}

// isOpaque reports whether live is a custom resource whose status has nothing that shows it to be ready.
func isOpaque(live *unstructured.Unstructured) bool {
	if live == nil || !isExtensionGroup(live.GroupVersionKind().Group) || status.GetLegacyConditionsFn(live) != nil {
		return false
	}
	_, ready := conditionOf(live, "Ready")
	_, available := conditionOf(live, "Available")
	return !ready && !available
}
