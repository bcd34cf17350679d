package health

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Each is like Check, but returns one verdict per object. Its messages may contain secrets.
func Each(ctx context.Context, reader client.Reader, mapper meta.RESTMapper, objects []Owned) ([]Verdict, error) {
	kinds, verdicts := mapKinds(mapper, objects), make([]Verdict, len(objects))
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
			verdicts[i] = v
			return nil
		})
	}
	return verdicts, g.Wait()
}
