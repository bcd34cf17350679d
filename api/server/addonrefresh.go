package server

import (
	"context"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/gitops"
)

const refreshTimeout = 10 * time.Second

// refreshAddon requests a reconcile, and reports whether the status reflected it in time.
func refreshAddon(w http.ResponseWriter, r *http.Request, a *Addons) error {
	if err := operatorOnly(r, "refresh add-ons"); err != nil {
		return err
	}
	before, err := a.named(r)
	if err != nil {
		return err
	}
	// If a requested reconcile is still pending, only wait for it. Requesting another on every attempt would
	// keep the status of a slow add-on from ever becoming current.
	previous, refreshed := before.Annotations[addons.AnnotationRefresh]
	due := refreshed && !a.observed(r.Context(), before)
	if !due {
		ctx, cancel := context.WithTimeout(r.Context(), kubeWriteTimeout)
		defer cancel()
		if err := gitops.Refresh(ctx, a.Objects, before); err != nil {
			return err
		}
	}
	current := a.awaitReconcile(r.Context(), before, func(now *addons.Addon) bool {
		return due || now.Annotations[addons.AnnotationRefresh] != previous
	})
	respond(w, r, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// awaitReconcile reports whether, within refreshTimeout, the cache shows the caller's change and
// a status that reflects it.
func (a *Addons) awaitReconcile(ctx context.Context, one *addons.Addon, changed func(*addons.Addon) bool) bool {
	err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, refreshTimeout, false, func(ctx context.Context) (bool, error) {
		var now addons.Addon
		err := a.Cache.Get(ctx, client.ObjectKeyFromObject(one), &now)
		return err == nil && changed(&now) && a.observed(ctx, &now), err
	})
	return err == nil
}

// observed reports whether the status reflects the Addon's current inputs.
func (a *Addons) observed(ctx context.Context, one *addons.Addon) bool {
	ready := map[string]bool{}
	for _, d := range one.Spec.DependsOn {
		var dependency addons.Addon
		if a.Cache.Get(ctx, client.ObjectKey{Name: d.Name}, &dependency) == nil {
			ready[d.Name] = dependency.ReadyForDependents()
		}
	}
	return one.Status.ObservedInputs == one.Inputs(ready)
}
