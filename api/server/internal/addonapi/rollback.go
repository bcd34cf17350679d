package addonapi

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/kube"
)

// rollbacks requests and cancels rollbacks to a stored release.
type rollbacks struct {
	store store
	log   *slog.Logger
}

// planRollback sets an annotation that makes the add-on's workflow plan a rollback to the release revision in the
// URL path. The rollback starts only when that plan is approved. The handler waits up to refreshTimeout for the
// Addon's status to reflect the request, and the response field "current" reports whether it did. If the
// rollback cannot be planned, the handler withdraws the request, which would otherwise hold back the source.
func (h rollbacks) planRollback(w http.ResponseWriter, r *http.Request) error {
	addon, err := h.store.getForUpdate(r, "roll back add-ons")
	if err != nil {
		return err
	}
	number, err := strconv.ParseInt(httpapi.PathParam(r, "number"), 10, 32)
	if _, found := addon.Status.FindRelease(int32(number)); err != nil || !found {
		return httpapi.NewError(http.StatusNotFound, "unknown_revision",
			fmt.Sprintf("add-on %s has no revision %.20q; see fairlead addon releases %[1]s", addon.Name, httpapi.PathParam(r, "number")))
	}
	if addon.Suspended() {
		return httpapi.NewError(http.StatusConflict, "suspended", "add-on "+addon.Name+" is suspended; resume it before rolling back")
	}
	value := strconv.FormatInt(number, 10)
	if err := h.store.annotate(r.Context(), addon, addons.AnnotationRollbackTo, &value); err != nil {
		return err
	}
	h.log.InfoContext(r.Context(), "a rollback was requested", slog.String("addon", addon.Name), slog.Int64("revision", number),
		slog.String("client", httpapi.CallerOf(r).Name), slog.String("requestID", httpapi.RequestID(r.Context())))
	current := h.store.awaitReconcile(r.Context(), addon, func(latest *addons.Addon) bool { return latest.Annotations[addons.AnnotationRollbackTo] == value })
	if current {
		if err := h.withdrawIfFailed(r, addon); err != nil {
			return err
		}
	}
	httpapi.Respond(w, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// withdrawIfFailed withdraws the rollback request and returns an error if the reconciled status has no plan for it.
func (h rollbacks) withdrawIfFailed(r *http.Request, addon *addons.Addon) error {
	latest, err := h.store.cachedAddon(r)
	if err != nil {
		return err
	}
	number, _ := addon.RollbackRequest()
	s := &latest.Status
	retrying := s.Sync != nil && s.Sync.RollbackTo == number
	if retrying || s.Phase != addons.PhaseError && s.Phase != addons.PhaseBlocked {
		return nil
	}
	if err := h.store.annotate(context.WithoutCancel(r.Context()), addon, addons.AnnotationRollbackTo, nil); err != nil {
		return err
	}
	return httpapi.NewError(http.StatusConflict, "cannot_roll_back", "the request is withdrawn, because add-on "+addon.Name+" was "+describePhase(latest))
}

// cancelRollback withdraws a rollback that has not finished.
func (h rollbacks) cancelRollback(w http.ResponseWriter, r *http.Request) error {
	addon, err := h.store.getForUpdate(r, "roll back add-ons")
	if err != nil {
		return err
	}
	if err := h.withdrawRollback(r.Context(), addon); err != nil {
		return err
	}
	current := h.store.awaitReconcile(r.Context(), addon, func(latest *addons.Addon) bool {
		_, requested := latest.RollbackRequest()
		return !requested
	})
	httpapi.Respond(w, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// withdrawRollback removes the rollback request. It also removes an approval of its plan that has not been used
// yet, which would otherwise start the next request for that revision, even a dry run.
func (h rollbacks) withdrawRollback(ctx context.Context, addon *addons.Addon) error {
	ctx, cancel := context.WithTimeout(ctx, httpapi.KubeWriteTimeout)
	defer cancel()
	before := addon.DeepCopy()
	_, requested := addon.RollbackRequest()

	waits := addon.Status.Phase == addons.PhaseOutOfSync || addon.Status.Phase == addons.PhasePending
	if s := &addon.Status; requested && waits && s.Plan != nil && s.Plan.Hash == addon.Spec.Approve {
		addon.Spec.Approve = ""
	}
	delete(addon.Annotations, addons.AnnotationRollbackTo)
	return h.store.objects.Patch(ctx, addon, client.MergeFrom(before), kube.FieldOwner)
}
