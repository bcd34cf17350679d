package request

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file waits for the answer to a request, which is a write to an Addon or a GitSync.
//
// A status records the resource version that its reconcile began with. Versions are ordered, so any reconcile that began
// after a request answers it, however many requests have followed.

// Waiter waits for changes of objects, without polling Kubernetes.
type Waiter struct {
	// Cache reads from Informers, and Live from the API server.
	Cache, Live Getter
	// Informers may be nil if objects do not change during a wait.
	Informers cache.Informers
}

// AddonAnswers reports whether the status of a answers the request that gave it the resource version `request`.
func (w Waiter) AddonAnswers(ctx context.Context, a *addons.Addon, request string) bool {
	return beganAfter(a, a.Status.ObservedResourceVersion, request) || StatusIsCurrent(ctx, w.Cache, a)
}

// gitSyncAnswers is AddonAnswers for a GitSync. A worker of the previous release records only the inputs.
func gitSyncAnswers(g *addons.GitSync, request string) bool {
	return beganAfter(g, g.Status.ObservedResourceVersion, request) || g.Status.ObservedInputs == g.Inputs()
}

// Await updates o at each of its changes, until `done` is true. It skips versions that are older than o, so o always
// contains the caller's own write. inTime is false after the timeout.
func (w Waiter) Await[T any, P interface {
	*T
	client.Object
}](ctx context.Context, o P, timeout time.Duration, done func() bool) (inTime bool, err error) {
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	key := client.ObjectKeyFromObject(o)
	changed, err := w.subscribe(waiting, o)

	for err == nil {
		// Decoding into o would retain the fields that have since been cleared.
		latest := P(new(T))

		// The cache also lacks an object that has just been created.
		if err = w.Cache.Get(waiting, key, latest); apierrors.IsNotFound(err) {
			err = w.Live.Get(waiting, key, latest)
		}

		if err != nil {
			break
		}

		if atLeast(latest.GetResourceVersion(), o.GetResourceVersion()) {
			*o = *latest

			if done() {
				return true, nil
			}
		}

		select {
		case <-changed:
		case <-waiting.Done():
			err = waiting.Err()
		}
	}

	if waiting.Err() != nil {
		return false, ctx.Err()
	}

	return false, err
}

// subscribe returns a channel that receives after each change of o in the cache, until ctx ends.
func (w Waiter) subscribe(ctx context.Context, o client.Object) (<-chan struct{}, error) {
	changed := make(chan struct{}, 1)
	if w.Informers == nil {
		return changed, nil
	}

	name := o.GetName()
	notify := func(event any) {
		if other, err := toolscache.DeletionHandlingObjectToName(event); err != nil || other.Name != name {
			return
		}

		select {
		case changed <- struct{}{}:
		default:
		}
	}

	informer, err := w.Informers.GetInformer(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("watch %s: %w", name, err)
	}

	handler, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: notify, UpdateFunc: func(_, event any) { notify(event) }, DeleteFunc: notify,
	})
	if err == nil {
		context.AfterFunc(ctx, func() { _ = informer.RemoveEventHandler(handler) }) // it fails only for another informer's handler
	}

	return changed, err
}

// beganAfter reports whether the reconcile that read o at the version `observed` had seen a request. A version beyond that of
// o comes from a backup of another cluster.
func beganAfter(o client.Object, observed, request string) bool {
	return atLeast(observed, request) && atLeast(o.GetResourceVersion(), observed)
}

// atLeast compares two resource versions. It is false if either is empty.
func atLeast(version, minimum string) bool {
	order, err := resourceversion.CompareResourceVersion(version, minimum)

	return err == nil && order >= 0
}
