package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/temporalui"
	"example.com/fairlead/temporal/wire"
)

// Release removes the finalizer of an Addon that is being deleted. It first saves the add-on's release history, so
// that a recreated Addon can continue from it. If the add-on was uninstalled or ejected (handed over to Helm), it
// deletes the history instead. Release is idempotent.
func (a *Activities) Release(ctx context.Context, in wire.AddonReleaseInput) error {
	o, found, err := a.get(ctx, in.Addon)
	if err != nil || !found {
		return err
	}
	if o.DeletionTimestamp.IsZero() {
		return fmt.Errorf("%w: Addon %s is not being deleted", outcome.ErrSuperseded, in.Addon)
	}

	event := removalEvent(in.Uninstalled || o.Uninstalls(), in.Retained)
	if o.Ejects() {
		event = events.Normal(eventEjected, "Helm manages release "+o.Spec.Namespace+"/"+o.Release()+" now")
	}
	if in.Uninstalled || o.Uninstalls() || o.Ejects() {
		err = a.dropHistory(ctx, o, in.Retained)
	} else if !unreadable.Is(o) { // otherwise the history remains as the last Publish saved it
		err = a.keepHistory(ctx, o)
	}
	if err != nil {
		return err
	}
	return a.removeFinalizer(ctx, o, event)
}

// dropHistory deletes the release history of o and its sets (the stored renders, plans and inventories).
//
// It removes the uninstall and eject annotations first. Otherwise another reconcile could repeat the uninstall or
// eject, which needs the deleted render. The same patch records which objects an uninstall has retained.
func (a *Activities) dropHistory(ctx context.Context, o *addons.Addon, retained string) error {
	if o.Uninstalls() || o.Ejects() {
		err := a.patch(ctx, o, "finish the removal of", func() {
			if !o.Ejects() {
				o.Annotations[request.AnnotationRetainedObjects] = cmp.Or(retained, "nothing")
			}

			delete(o.Annotations, addons.AnnotationUninstall)
			delete(o.Annotations, addons.AnnotationEject)
		})
		if err != nil {
			return err
		}
	}
	return a.dropOwn(ctx, o)
}

// dropOwn deletes the history and the sets that are stored under o's name, unless they belong to an earlier Addon
// with another identity.
func (a *Activities) dropOwn(ctx context.Context, o *addons.Addon) error {
	if !hasInventory(&o.Status) {
		if _, _, err := a.Store.Status(ctx, o); err != nil {
			return ignoreForeign(err)
		}
	}
	return a.Store.Drop(ctx, o.Name)
}

func ignoreForeign(err error) error {
	if errors.Is(err, account.ErrForeignHistory) {
		return nil
	}
	return err
}

// keepHistory saves the release history, which is part of o's status, for the next Addon of this name. If the
// inventory (the list of the add-on's objects) is missing or corrupt, it deletes the history and the sets instead.
func (a *Activities) keepHistory(ctx context.Context, o *addons.Addon) error {
	if !hasInventory(&o.Status) {
		return a.dropOwn(ctx, o)
	}

	switch _, err := a.Store.SetsOf(o).Inventory(ctx); {
	case storage.IsLost(err):
		return a.Store.Drop(ctx, o.Name)
	case err != nil:
		return err
	}
	return a.Store.PutStatus(ctx, o, &o.Status)
}

// removeFinalizer removes the finalizer and records the Event. It then signals the add-ons that may be waiting for
// o: those that want to take over its objects, and those that have postponed a prune.
func (a *Activities) removeFinalizer(ctx context.Context, o *addons.Addon, event events.Event) error {
	if !slices.Contains(o.Finalizers, addons.Finalizer) {
		return nil
	}
	err := a.patch(ctx, o, "remove the finalizer from", func() {
		o.Finalizers = slices.DeleteFunc(o.Finalizers, func(f string) bool { return f == addons.Finalizer })
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	a.Events.Record(temporalui.OperationIf(o.Status.Operation, "uninstall"), o, event)
	a.handOver(ctx, o.Name)
	a.resumePrunes(ctx)
	return nil
}

// patch calls change, which mutates o, and patches the Addon with an optimistic lock.
func (a *Activities) patch(ctx context.Context, o *addons.Addon, what string, change func()) error {
	before := o.DeepCopy()
	change()
	err := a.Client.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner)
	if err != nil {
		return fmt.Errorf("%s Addon %s: %w", what, o.Name, err)
	}
	return nil
}
