package addonapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
)

// allClusters is the parameter that allows the removal of a definition which other clusters get too.
const allClusters = "allClusters"

// removals deletes and ejects add-ons. git and inspector may be nil.
type removals struct {
	store     store
	git       request.Editor
	sets      Sets
	inspector Inspector
	log       *slog.Logger
}

func (h removals) deleteAddon(w http.ResponseWriter, r *http.Request) error {
	query := httpapi.ParametersOf(r, "uninstall", allClusters, "digest")
	everywhere := *cmp.Or(query.Boolean(allClusters), new(false))
	uninstall := *cmp.Or(query.Boolean("uninstall"), new(false))

	if query.Has("digest") && !uninstall {
		query.Reject("digest requires uninstall=true")
	}

	if err := cmp.Or(httpapi.OperatorOnly(r, "delete add-ons"), query.Err); err != nil {
		return err
	}
	name, err := addonName(r)
	if err != nil {
		return err
	}
	// A deletion cannot be taken back, so refuse an uninstall that is known to be impossible.
	if uninstall && h.lacksInventory(r) {
		return httpapi.NewError(http.StatusConflict, "no_inventory", "add-on "+name+" is unchanged, because the list of its objects is lost: "+
			"restore its Secret, or delete the add-on and keep its objects")
	}

	if query.Has("digest") {
		err = h.checkShown(w, r, query.Get("digest"))
	} else if uninstall {
		err = h.checkUninstall(r.Context(), name)
	}

	if refusal, ok := errors.AsType[*otherObjectsError](err); ok {
		refusal.respond(w, r)
		return nil
	} else if err != nil {
		return err
	}

	return h.removeAddon(w, r, request.Edit{Name: name, AllClusters: everywhere}, uninstall)
}

// lacksInventory reports whether the inventory of the add-on in the URL path is known to be lost. It ignores read
// errors, which the deletion or the uninstall reports.
func (h removals) lacksInventory(r *http.Request) bool {
	addon, err := readAddon(r, h.store.objects)
	if err != nil || !addon.DeletionTimestamp.IsZero() {
		return false
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeReadTimeout)
	defer cancel()
	lost, err := h.sets.InventoryLost(ctx, addon)
	return lost && err == nil
}

// removeAddon deletes the Addon, or its definition in git.
func (h removals) removeAddon(w http.ResponseWriter, r *http.Request, req request.Edit, uninstall bool) error {
	name := req.Name

	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()

	addon, err := request.Remove(ctx, h.store.objects, name, uninstall, httpapi.CallerOf(r).Name)
	switch {
	case err == nil:
		h.log.InfoContext(r.Context(), "deleting an add-on", slog.String("addon", addon.Name), slog.Bool("uninstall", uninstall),
			slog.String("client", httpapi.CallerOf(r).Name), slog.String("requestID", httpapi.RequestID(r.Context())))
		httpapi.Respond(w, http.StatusAccepted, removalOf(addon, uninstall, request.Commit{}))
	case errors.Is(err, request.ErrGone):
		return errUnknownAddon
	case errors.Is(err, request.ErrDefinedInGit):
		return h.removeFromGit(w, r, addon, req, uninstall)
	case errors.Is(err, request.ErrAlreadyDeleting):
		httpapi.RespondError(w, r, http.StatusConflict, "being_deleted", "add-on "+name+" is already being deleted, and "+describeDeletion(addon))
	default:
		return err
	}
	return nil
}

// removeFromGit commits the deletion of the add-on's definition. An uninstall is requested in that commit, not by
// annotating the Addon, because a failed push would leave the annotation behind.
func (h removals) removeFromGit(w http.ResponseWriter, r *http.Request, addon *addons.Addon, req request.Edit, uninstall bool) error {
	if h.git == nil || addon.Labels[addons.LabelGitSync] == "" {
		return httpapi.NewError(http.StatusConflict, "managed_in_git", "add-on "+addon.Name+" is defined in git ("+
			cmp.Or(addon.Annotations[addons.AnnotationSource], "unknown file")+", annotation "+addons.AnnotationSource+
			") but no GitSync manages it: delete its definition there")
	}
	httpapi.ExtendDeadline(w, gitTimeout)
	ctx, cancel := context.WithTimeout(r.Context(), gitTimeout)
	defer cancel()

	// An eject is never proposed, because its dry run would be out of date by the merge.
	req.Direct = addon.Ejects()
	req.Who = httpapi.CallerOf(r).Name

	done, err := h.git.Remove(ctx, req, uninstall)
	if err == nil {
		httpapi.Respond(w, http.StatusAccepted, removalOf(addon, uninstall, done))
	}
	return err
}

func removalOf(a *addons.Addon, uninstall bool, done request.Commit) api.Removal {
	return api.Removal{Name: a.Name, Uninstall: uninstall, ObjectsTotal: int(a.Status.ObjectsTotal), UID: string(a.UID), Commit: done.Commit, Reach: done.KnownReach()}
}

// describeDeletion describes what a deletion in progress does to the add-on's objects, and how to change that
// outcome.
func describeDeletion(a *addons.Addon) string {
	if a.Uninstalls() {
		return "its objects are being uninstalled; to retain the rest, remove the annotation " + addons.AnnotationUninstall
	}
	return "its objects are retained: delete them by label " + addons.LabelAddon + "=" + a.Name
}
