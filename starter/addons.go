package starter

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/source"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// dependencyIndex indexes Addons by their dependencies.
const dependencyIndex = "spec.dependsOn"

// AddAddons registers the Addon watch with mgr. The watch needs the permissions in
// deploy/rbac/rendimiento-addons.yaml. Installations without add-ons can omit that file.
func AddAddons(ctx context.Context, mgr manager.Manager, signaller *Signaller) error {
	err := mgr.GetFieldIndexer().IndexField(ctx, &addons.Addon{}, dependencyIndex, func(o client.Object) []string {
		a, ok := o.(*addons.Addon)
		if !ok {
			return nil
		}
		var names []string
		for _, d := range a.Spec.DependsOn {
			names = append(names, d.Name)
		}
		return names
	})
	if err != nil {
		return fmt.Errorf("index Addons by dependency: %w", err)
	}
	dependencies := source.TypedKind(mgr.GetCache(), &addons.Addon{}, handler.TypedEnqueueRequestsFromMapFunc(dependents(mgr.GetClient())))
	return addWatch(mgr, addonKind(signaller), dependencies)
}

func addonKind(s *Signaller) kind[*addons.Addon] {
	return kind[*addons.Addon]{
		// A signal is sent again if the status has not reflected it after this long. The wait is long because the
		// worker may just be busy: a backlog of a thousand add-ons takes minutes to clear.
		resend:    10 * time.Minute,
		name:      "Addon",
		newObject: func() *addons.Addon { return &addons.Addon{} },
		inputs:    addonInputs,
		observed:  func(a *addons.Addon) string { return a.Status.ObservedInputs },
		changed:   func(ctx context.Context, k key) error { return s.AddonChanged(ctx, k.addon()) },
		gone:      func(ctx context.Context, k key) error { return s.AddonGone(ctx, k.addon()) },

		lacksFinalizer: func(a *addons.Addon) bool { return !slices.Contains(a.Finalizers, addons.Finalizer) },
	}
}

func (k key) addon() wire.AddonRef { return wire.AddonRef{Name: k.Name, UID: string(k.UID)} }

func addonInputs(ctx context.Context, cache client.Reader, a *addons.Addon) (string, error) {
	ready := map[string]bool{}
	for _, d := range a.Spec.DependsOn {
		var dependency addons.Addon
		err := cache.Get(ctx, types.NamespacedName{Name: d.Name}, &dependency)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil:
			return "", fmt.Errorf("read Addon %s, on which %s depends: %w", d.Name, a.Name, err)
		default:
			ready[d.Name] = dependency.ReadyForDependents()
		}
	}
	return a.Inputs(ready), nil
}

// dependents maps an Addon to the Addons that depend on it.
func dependents(cache client.Reader) handler.TypedMapFunc[*addons.Addon, key] {
	return func(ctx context.Context, a *addons.Addon) []key {
		var list addons.AddonList
		// The error can be ignored: listing from the cache fails only while the manager is stopping.
		if err := cache.List(ctx, &list, client.MatchingFields{dependencyIndex: a.Name}, client.UnsafeDisableDeepCopy); err != nil {
			return nil
		}
		var keys []key
		for i := range list.Items {
			keys = append(keys, keyOf(&list.Items[i]))
		}
		return keys
	}
}

// AddonDrifted asks the workflow of an add-on to correct the drift of the objects in drift.Objects. If that list
// is empty and drift.Health is false, the call is equivalent to AddonChanged.
func (s *Signaller) AddonDrifted(ctx context.Context, drift wire.AddonDrift) error {
	return s.signalWithStart(ctx, addonWorkflow(drift.Addon), wire.SignalChanged, wire.AddonDrift{Objects: drift.Objects, Health: drift.Health})
}
