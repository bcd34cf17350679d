package watch

import (
	"context"
	"fmt"
	"sync/atomic"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Shared is the list option that requests the snapshot. The caller must neither modify nor reorder the items, which can
// lag briefly behind the cache. Other readers treat Shared as client.UnsafeDisableDeepCopy.
var Shared client.ListOption = shared{client.UnsafeDisableDeepCopy}

type shared struct{ client.ListOption }

// SnapshotReader lets the worker's polls share one list of the cached Addons. Each list from the cache copies every
// Addon, even without a deep copy, and the polls run several times a second. It is safe for concurrent use.
type SnapshotReader struct {
	client.Reader

	// Informers is the cache behind the embedded reader.
	Informers cache.Informers
	// Deleted is called, at least once, with the name of each Addon that is deleted after the first Shared list.
	Deleted func(name string)

	subscribed atomic.Bool
	events     atomic.Uint64
	last       atomic.Pointer[listing]
}

// listing is a list that reflects at least the given number of informer events.
type listing struct {
	list   addons.AddonList
	events uint64
}

// List returns the snapshot if list is an AddonList and Shared is the only option. Otherwise it calls the embedded reader.
func (r *SnapshotReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	all, ofAddons := list.(*addons.AddonList)
	if !ofAddons || len(options) != 1 || options[0] != Shared {
		return r.Reader.List(ctx, list, options...)
	}

	if err := r.subscribe(ctx); err != nil {
		return fmt.Errorf("watch Addons: %w", err)
	}

	current := r.last.Load()
	if current == nil || current.events != r.events.Load() {
		// The count is read first, so that a change during the list invalidates the result.
		current = &listing{events: r.events.Load()}
		if err := r.Reader.List(ctx, &current.list, Shared); err != nil {
			return err
		}

		r.last.Store(current)
	}

	*all = current.list

	return nil
}

// subscribe starts counting the informer's events. Concurrent first calls add a handler each, which is harmless.
func (r *SnapshotReader) subscribe(ctx context.Context) error {
	if r.subscribed.Load() {
		return nil
	}

	informer, err := r.Informers.GetInformer(ctx, &addons.Addon{})
	if err != nil {
		return err
	}

	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(any) { r.events.Add(1) },
		UpdateFunc: func(_, _ any) { r.events.Add(1) },
		DeleteFunc: func(deleted any) {
			r.events.Add(1)

			object, _ := toolscache.DeletionHandlingObjectToName(deleted) // an Addon has a name
			r.Deleted(object.Name)
		},
	})
	r.subscribed.Store(err == nil)

	return err
}
