// Package starter watches Kubernetes objects and signals their workflows, and maintains the Temporal Schedules
// of the sweeps. The signal for a changed object is only a trigger: the workflow reads the object itself.
package starter

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// +kubebuilder:rbac:groups=coordination.k8s.io,resources=leases,verbs=get;create;update

// workers is the number of concurrent signals per kind.
const workers = 16

// addWatch registers a controller for kind k. The controller is triggered by changes to the objects of that kind,
// and by any additional sources that the caller passes.
func addWatch[O object](mgr manager.Manager, k kind[O], others ...source.TypedSource[key]) error {
	w := &watch[O]{kind: k, reader: mgr.GetClient(), sent: map[key]sent{}, now: realNow}
	c, err := newController(mgr, k, w)
	if err != nil {
		return fmt.Errorf("set up the watch on objects of kind %s: %w", k.name, err)
	}
	selected := predicate.NewTypedPredicateFuncs(func(o O) bool { return k.selects == nil || k.selects(o) })
	own := source.TypedKind(mgr.GetCache(), k.newObject(), events[O](), selected)
	for _, s := range append([]source.TypedSource[key]{own}, others...) {
		if err := c.Watch(s); err != nil {
			return fmt.Errorf("watch the inputs of kind %s: %w", k.name, err)
		}
	}
	return nil
}

// newController registers a controller that runs r for objects of kind k.
func newController[O object](mgr manager.Manager, k kind[O], r reconcile.TypedReconciler[key]) (controller.TypedController[key], error) {
	return controller.NewTyped(strings.ToLower(k.name), mgr, controller.TypedOptions[key]{
		Reconciler:              r,
		MaxConcurrentReconciles: cmp.Or(k.workers, workers),
		// Cap the retry delay at 15 s. The default grows to 16 minutes, so after a Temporal outage, signals could
		// stay unsent for that long.
		RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[key](50*time.Millisecond, 15*time.Second),
	})
}

// events enqueues objects by name and UID, so that a deleted object and a new object with the same name are
// both reconciled.
func events[O object]() handler.TypedEventHandler[O, key] {
	type queue = workqueue.TypedRateLimitingInterface[key]
	return handler.TypedFuncs[O, key]{
		CreateFunc: func(_ context.Context, e event.TypedCreateEvent[O], q queue) { q.Add(keyOf(e.Object)) },
		UpdateFunc: func(_ context.Context, e event.TypedUpdateEvent[O], q queue) {
			q.Add(keyOf(e.ObjectOld)) // differs only if the object was recreated
			q.Add(keyOf(e.ObjectNew))
		},
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[O], q queue) { q.Add(keyOf(e.Object)) },
	}
}
