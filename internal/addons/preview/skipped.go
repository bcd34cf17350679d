package preview

import (
	"context"
	"encoding/json"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
)

// This file tracks the objects that a rollback was allowed to write, but that the cluster refused. With spec.manualSync,
// these are the only objects that drift correction restores, and only if nobody has changed them since.

// absent is the Owned.Skipped of an object that does not exist.
const absent = "absent"

// RecordSkipped sets Owned.Skipped for the given objects, which a rollback has just skipped.
func (pv *Previewer) RecordSkipped(ctx context.Context, inventory storage.Inventory, skipped []manifest.Object) {
	for _, o := range skipped {
		if i := indexOf(inventory, o.ID()); i >= 0 {
			inventory[i].Skipped = pv.liveHash(ctx, o)
		}
	}
}

// stillSkipped returns the objects of d that are as a rollback left them. Call it after planning: a write is refused
// if its object changes after the plan, so no edit can fall between this check and the write.
func (pv *Previewer) stillSkipped(ctx context.Context, d *Drift) map[manifest.ID]bool {
	ids := map[manifest.ID]bool{}

	for _, o := range d.Request.Set.Objects {
		if i := indexOf(d.Inventory, o.ID()); i >= 0 && d.Inventory[i].Skipped != "" {
			ids[o.ID()] = d.Inventory[i].Skipped == pv.liveHash(ctx, o)
		}
	}

	return ids
}

// liveHash identifies the live state of an object, apart from its status. It is "" if the object cannot be read, as
// when the release that was undone serves its conversion webhook. That must not fail a rollback.
func (pv *Previewer) liveHash(ctx context.Context, o manifest.Object) string {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(o.GroupVersionKind())

	switch err := pv.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(o), live); {
	case apierrors.IsNotFound(err):
		return absent
	case err != nil:
		return ""
	}

	// A status update also changes the resource version and its own entry of the managed fields. The other entries
	// show an edit even after it is undone.
	delete(live.Object, "status")
	live.SetResourceVersion("")
	live.SetManagedFields(slices.DeleteFunc(live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == "status" }))

	content, _ := json.Marshal(live.Object) // the object was decoded from JSON, so encoding cannot fail

	return pv.Store.Hash(content)
}

func indexOf(inventory storage.Inventory, id manifest.ID) int {
	return slices.IndexFunc(inventory, func(o plan.Owned) bool { return o.ID == id })
}
