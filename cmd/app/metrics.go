package app

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/manager"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// addAddonMetrics exports the add-on metrics from the elected starter only, so that sums across replicas are
// correct. It adds the event handler in a RunnableFunc, which the manager runs only on the leader.
func (r *runner) addAddonMetrics(ctx context.Context) error {
	metrics, err := newAddonMetrics(r.metrics)
	if err != nil {
		return err
	}
	informer, err := r.mgr.GetCache().GetInformer(ctx, &addons.Addon{})
	if err != nil {
		return fmt.Errorf("watch Addons: %w", err)
	}
	return r.mgr.Add(manager.RunnableFunc(func(context.Context) error {
		_, err := informer.AddEventHandler(metrics)
		return err
	}))
}
