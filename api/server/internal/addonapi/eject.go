package addonapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
)

// ejectWaits is how many times an eject waits refreshTimeout for its dry run, which may download the chart.
const ejectWaits = 3

// ejectAddon marks the add-on for a handover to Helm, waits for the worker's dry run of Helm's release record, and
// then deletes the Addon. The objects that it deployed are retained.
func (h removals) ejectAddon(w http.ResponseWriter, r *http.Request) error {
	query := httpapi.ParametersOf(r, allClusters)
	everywhere := *cmp.Or(query.Boolean(allClusters), new(false))

	if err := cmp.Or(httpapi.OperatorOnly(r, "eject add-ons"), query.Err); err != nil {
		return err
	}

	addon, err := h.store.getUndeleted(r)
	if err != nil {
		return err
	}
	switch status := &addon.Status; {
	case status.Adopted && addon.Spec.Source.Helm == nil && status.ReleaseRevision == 0:
		return httpapi.NewError(http.StatusConflict, "not_a_chart", "add-on "+addon.Name+" is not a Helm chart; to stop managing it, uninstall it with --keep-objects")
	case status.Phase != addons.PhaseSynced || status.ObservedGeneration != addon.Generation:
		// Ejecting writes a Helm release record with the values in the spec. That record is accurate only if the
		// spec has been applied.
		return httpapi.NewError(http.StatusConflict, "not_synced", "add-on "+addon.Name+" must be Synced to be ejected; it is "+describePhase(addon))
	}
	httpapi.ExtendDeadline(w, gitTimeout)
	err = h.checkEject(r, addon)
	if err == nil {
		err = h.removeAddon(w, r, request.Edit{Name: addon.Name, AllClusters: everywhere}, false)
	}
	if err != nil {
		return errors.Join(err, client.IgnoreNotFound(h.store.annotate(context.WithoutCancel(r.Context()), addon, addons.AnnotationEject, nil)))
	}
	return nil
}

// checkEject sets the eject annotation, and returns an error unless the reconcile that follows finds no obstacle.
func (h removals) checkEject(r *http.Request, addon *addons.Addon) error {
	if err := h.store.annotate(r.Context(), addon, addons.AnnotationEject, new("true")); err != nil {
		return err
	}
	var status addons.AddonStatus
	checked := func(latest *addons.Addon) bool {
		status = latest.Status
		return latest.Annotations[addons.AnnotationEject] == "true" && status.Phase != addons.PhaseSyncing
	}
	for range ejectWaits {
		switch {
		case !h.store.awaitReconcile(r.Context(), addon, checked):
		case status.EjectRefusal != "", status.Phase != addons.PhaseSynced:
			return httpapi.NewError(http.StatusConflict, "cannot_eject", "add-on "+addon.Name+" is unchanged, because it cannot be ejected: "+cmp.Or(status.EjectRefusal, status.Message))
		default:
			return nil
		}
	}
	return httpapi.NewError(http.StatusConflict, "cannot_eject", "add-on "+addon.Name+" is unchanged, because no worker checked the eject in time; check that the worker and the starter are running")
}
