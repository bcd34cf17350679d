package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/kube"
)

// ejectWaits is how many times an eject waits refreshTimeout for its dry run, which may download the chart.
const ejectWaits = 3

// planRollback sets an annotation that makes the add-on's workflow plan a rollback to the release revision in the
// URL path. The rollback starts only when that plan is approved. The handler waits up to refreshTimeout for the
// Addon's status to reflect the request, and the response field "current" reports whether it did. If the
// rollback cannot be planned, the handler withdraws the request, which would otherwise hold back the source.
func (s *server) planRollback(w http.ResponseWriter, r *http.Request, a *Addons) error {
	addon, err := a.getForUpdate(r, "roll back add-ons")
	if err != nil {
		return err
	}
	number, err := strconv.ParseInt(pathParam(r, "number"), 10, 32)
	if _, found := addon.Status.FindRelease(int32(number)); err != nil || !found {
		return &httpError{http.StatusNotFound, "unknown_revision",
			fmt.Sprintf("add-on %s has no revision %.20q; see fairlead addon releases %[1]s", addon.Name, pathParam(r, "number"))}
	}
	if addon.Suspended() {
		return &httpError{http.StatusConflict, "suspended", "add-on " + addon.Name + " is suspended; resume it before rolling back"}
	}
	value := strconv.FormatInt(number, 10)
	if err := a.annotate(r.Context(), addon, addons.AnnotationRollbackTo, &value); err != nil {
		return err
	}
	s.Log.InfoContext(r.Context(), "a rollback was requested", slog.String("addon", addon.Name), slog.Int64("revision", number),
		slog.String("client", callerOf(r).name), slog.String("requestID", requestID(r.Context())))
	current := a.awaitReconcile(r.Context(), addon, func(latest *addons.Addon) bool { return latest.Annotations[addons.AnnotationRollbackTo] == value })
	if current {
		if err := a.withdrawIfFailed(r, addon); err != nil {
			return err
		}
	}
	respond(w, r, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// withdrawIfFailed withdraws the rollback request and returns an error if the reconciled status has no plan for it.
func (a *Addons) withdrawIfFailed(r *http.Request, addon *addons.Addon) error {
	latest, err := a.cachedAddon(r)
	if err != nil {
		return err
	}
	number, _ := addon.RollbackRequest()
	s := &latest.Status
	retrying := s.Sync != nil && s.Sync.RollbackTo == number
	if retrying || s.Phase != addons.PhaseError && s.Phase != addons.PhaseBlocked {
		return nil
	}
	if err := a.annotate(context.WithoutCancel(r.Context()), addon, addons.AnnotationRollbackTo, nil); err != nil {
		return err
	}
	return &httpError{http.StatusConflict, "cannot_roll_back", "the request is withdrawn, because add-on " + addon.Name + " was " + describePhase(latest)}
}

// cancelRollback withdraws a rollback that has not finished.
func cancelRollback(w http.ResponseWriter, r *http.Request, a *Addons) error {
	addon, err := a.getForUpdate(r, "roll back add-ons")
	if err != nil {
		return err
	}
	if err := a.withdrawRollback(r.Context(), addon); err != nil {
		return err
	}
	current := a.awaitReconcile(r.Context(), addon, func(latest *addons.Addon) bool {
		_, requested := latest.RollbackRequest()
		return !requested
	})
	respond(w, r, http.StatusOK, map[string]bool{"current": current})
	return nil
}

// withdrawRollback removes the rollback request. It also removes an approval of its plan that has not been used
// yet, which would otherwise start the next request for that revision, even a dry run.
func (a *Addons) withdrawRollback(ctx context.Context, addon *addons.Addon) error {
	ctx, cancel := context.WithTimeout(ctx, kubeWriteTimeout)
	defer cancel()
	before := addon.DeepCopy()
	_, requested := addon.RollbackRequest()
	if s := &addon.Status; requested && s.Phase == addons.PhaseOutOfSync && s.Plan != nil && s.Plan.Hash == addon.Spec.Approve {
		addon.Spec.Approve = ""
	}
	delete(addon.Annotations, addons.AnnotationRollbackTo)
	return a.Objects.Patch(ctx, addon, client.MergeFrom(before), kube.FieldOwner)
}

// ejectAddon marks the add-on for a handover to Helm, waits for the worker's dry run of Helm's release record, and
// then deletes the Addon. The objects that it deployed are retained.
func (s *server) ejectAddon(w http.ResponseWriter, r *http.Request, a *Addons) error {
	addon, err := a.getForUpdate(r, "eject add-ons")
	if err != nil {
		return err
	}
	switch status := &addon.Status; {
	case status.Adopted && addon.Spec.Source.Helm == nil && status.ReleaseRevision == 0:
		return &httpError{http.StatusConflict, "not_a_chart", "add-on " + addon.Name + " is not a Helm chart; to stop managing it, uninstall it with --keep-objects"}
	case status.Phase != addons.PhaseSynced || status.ObservedGeneration != addon.Generation:
		// Ejecting writes a Helm release record with the values in the spec. That record is accurate only if the
		// spec has been applied.
		return &httpError{http.StatusConflict, "not_synced", "add-on " + addon.Name + " must be Synced to be ejected; it is " + describePhase(addon)}
	}
	extendDeadline(w, gitTimeout)
	err = a.checkEject(r, addon)
	if err == nil {
		err = s.removeAddon(w, r, a, addon.Name, false)
	}
	if err != nil {
		return errors.Join(err, client.IgnoreNotFound(a.annotate(context.WithoutCancel(r.Context()), addon, addons.AnnotationEject, nil)))
	}
	return nil
}

// checkEject sets the eject annotation, and returns an error unless the reconcile that follows finds no obstacle.
func (a *Addons) checkEject(r *http.Request, addon *addons.Addon) error {
	if err := a.annotate(r.Context(), addon, addons.AnnotationEject, new("true")); err != nil {
		return err
	}
	var status addons.AddonStatus
	checked := func(latest *addons.Addon) bool {
		status = latest.Status
		return latest.Annotations[addons.AnnotationEject] == "true" && status.Phase != addons.PhaseSyncing
	}
	for range ejectWaits {
		switch {
		case !a.awaitReconcile(r.Context(), addon, checked):
		case status.EjectRefusal != "", status.Phase != addons.PhaseSynced:
			return &httpError{http.StatusConflict, "cannot_eject", "add-on " + addon.Name + " is unchanged, because it cannot be ejected: " + cmp.Or(status.EjectRefusal, status.Message)}
		default:
			return nil
		}
	}
	return &httpError{http.StatusConflict, "cannot_eject", "add-on " + addon.Name + " is unchanged, because no worker checked the eject in time; check that the worker and the starter are running"}
}

// getForUpdate checks that the caller has the operator scope, and returns the Addon that the URL path names. It
// bypasses the cache, and fails if the Addon is being deleted.
func (a *Addons) getForUpdate(r *http.Request, action string) (*addons.Addon, error) {
	if err := operatorOnly(r, action); err != nil {
		return nil, err
	}
	if err := noParameters(r.URL.Query(), "this route"); err != nil {
		return nil, err
	}
	addon, err := readAddon(r, a.Objects)
	if err == nil && !addon.DeletionTimestamp.IsZero() {
		err = &httpError{http.StatusConflict, "being_deleted", "add-on " + addon.Name + " is being deleted"}
	}
	return addon, err
}

// annotate sets an annotation, or removes it if value is nil.
func (a *Addons) annotate(ctx context.Context, addon *addons.Addon, key string, value *string) error {
	ctx, cancel := context.WithTimeout(ctx, kubeWriteTimeout)
	defer cancel()
	annotations, err := json.Marshal(map[string]*string{key: value})
	if err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"uid":%q,"annotations":%s}}`, addon.UID, annotations)
	return a.Objects.Patch(ctx, addon, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}

// dependents returns the names of the add-ons that depend on name.
func (a *Addons) dependents(ctx context.Context, name string) ([]string, error) {
	all, err := a.list(ctx)
	names := []string{}
	for i := range all {
		if slices.Contains(all[i].Spec.DependsOn, addons.Dependency{Name: name}) {
			names = append(names, all[i].Name)
		}
	}
	return names, err
}
