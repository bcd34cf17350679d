package hooks

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// IsRetained reports whether no delete policy may delete the hook's live object, because a prune or an uninstall would
// not. A Job or a Pod is never retained, because it must be recreated to run again.
func IsRetained(h manifest.Hook, live metav1.Object) bool {
	isKept := func(o metav1.Object) bool { return manifest.RetainedBy(o, false)+manifest.RetainedBy(o, true) != "" }

	return !Works(h) && (plan.NeverDeleted(h.ID().GroupKind) || isKept(h) || isKept(live))
}

// applyInPlace updates a retained hook's live object to o.
func (r *Runner) applyInPlace(ctx context.Context, o, live *unstructured.Unstructured) error {
	id := manifest.IDOf(o)

	err := r.takeCreatedFields(ctx, live)
	if err == nil {
		err = r.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(o), client.FieldOwner(addons.FieldManager), client.ForceOwnership)
	}

	if err == nil {
		return nil
	}

	// The API server reports an unknown field as an internal error, and a claim that cannot grow as forbidden.
	malformed := strings.Contains(err.Error(), "failed to create typed patch object")
	if malformed || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsForbidden(err) {
		return r.failure(id, "is never deleted, and its update was refused; make the source match it, or change it manually: "+err.Error())
	}

	return fmt.Errorf("apply hook %s: %w", id, err)
}

// takeCreatedFields lets the next server-side apply remove the fields that Runner.create wrote. The API server records
// those under the operation Update, and an apply removes only fields that are recorded under Apply.
func (r *Runner) takeCreatedFields(ctx context.Context, live *unstructured.Unstructured) error {
	patch, err := csaupgrade.UpgradeManagedFieldsPatch(live, sets.New(addons.FieldManager), addons.FieldManager)
	if err != nil || patch == nil {
		return err
	}

	return r.Client.Patch(ctx, live, client.RawPatch(types.JSONPatchType, patch), client.FieldOwner(addons.FieldManager))
}
