package kube

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// reader reads the cache. A read of a lost namespace fails with Forbidden, as a live one does. A list of all namespaces
// omits the lost ones, so a caller that acts on an object's absence must read its namespace too.
type reader struct {
	cache   client.Reader
	tracker *WatchTracker
}

func (r reader) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	// Read first, because that may start the informer that finds the namespace lost.
	err := r.cache.Get(ctx, key, o, options...)
	if denial := r.tracker.denials()[key.Namespace]; denial != nil {
		return denial
	}

	return err
}

func (r reader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := r.cache.List(ctx, list, options...)

	lost := r.tracker.denials()
	if err != nil || len(lost) == 0 {
		return err
	}

	items, err := meta.ExtractList(list)
	items = slices.DeleteFunc(items, func(item runtime.Object) bool {
		o, ok := item.(client.Object)

		return ok && lost[o.GetNamespace()] != nil
	})
	requested := new(client.ListOptions).ApplyOptions(options).Namespace

	return errors.Join(lost[requested], err, meta.SetList(list, items))
}
