package apply

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/temporal/outcome"
)

// Prune deletes the objects whose planned action is plan.Prune. It works in stages: custom resources first, then
// the rest in reverse install order. It waits for each stage's deletions before it starts the next. Each object is
// replanned just before its deletion. An object that has changed since the original plan is not deleted, and is
// reported in a *MovedError.
func (a *Applier) Prune(ctx context.Context, r plan.Request, planned *plan.Plan) error {
	items := map[manifest.ID]plan.Item{}
	var objects []manifest.Object
	for _, item := range planned.Items {
		if item.Action == plan.Prune {
			items[item.ID] = item
			objects = append(objects, stubObject(item))
		}
	}
	rechecks := a.Rechecks(r)
	for _, stage := range manifest.UninstallStages(objects) {
		if err := a.pruneStage(ctx, rechecks, items, stage); err != nil {
			return err
		}
	}
	return nil
}

// pruneStage deletes all objects of a stage before it waits for any, because one may block another's deletion.
func (a *Applier) pruneStage(ctx context.Context, rechecks *plan.Rechecks, items map[manifest.ID]plan.Item, stage []manifest.Object) error {
	err := forEachObject(ctx, stage, func(o manifest.Object) error { return a.prune(ctx, rechecks, items[o.ID()]) })
	if err != nil {
		return err
	}

	since, done := outcome.BeginWait(ctx, "the deletion of "+stage[0].GetKind()+" objects")
	defer done()

	deadline := since.Add(a.deletionTimeout())

	return forEachObject(ctx, stage, func(o manifest.Object) error {
		item := items[o.ID()]
		resource, err := a.resource(item.ID, item.Version)
		switch {
		case meta.IsNoMatchError(err): // the kind was removed, and its objects with it
			return nil
		case err != nil:
			return err
		}
		return a.waitDeleted(ctx, resource, item.ID, item.UID, deadline)
	})
}

// stubObject returns an object with only the kind and name of item, which determine its stage.
func stubObject(item plan.Item) manifest.Object {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	o.SetGroupVersionKind(item.ID.WithVersion(item.Version))
	o.SetNamespace(item.ID.Namespace)
	o.SetName(item.ID.Name)
	return manifest.Object{Unstructured: o}
}

func (a *Applier) prune(ctx context.Context, rechecks *plan.Rechecks, item plan.Item) error {
	for range maxAttempts {
		fresh, _, err := rechecks.Item(ctx, item)
		switch {
		case err != nil:
			return err
		case fresh.Action == plan.Unchanged: // already deleted
			return nil
		case fresh.Hash != item.Hash, fresh.Undecided:
			return &changedError{item, fresh}
		}
		resource, err := a.resource(fresh.ID, fresh.Version)
		if err != nil {
			return err
		}
		a.report("delete %s", item.ID)
		err = a.remove(ctx, resource, fresh, metav1.DeletePropagationBackground)
		switch {
		case err == nil:
			return nil
		case !apierrors.IsConflict(err):
			return fmt.Errorf("delete the object: %w", rechecks.Hidden(item.ID, err))
		}
	}
	return errBusy
}
