package addonapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
)

// This file lists what an uninstall would delete, and refuses one that would delete more than its caller has seen.

// otherObjectsError refuses an uninstall whose list has changed since the caller saw it.
type otherObjectsError struct {
	message string
	plan    api.UninstallPlan
}

func (e *otherObjectsError) Error() string { return e.message }

// respond writes the refusal together with the new list.
func (e *otherObjectsError) respond(w http.ResponseWriter, r *http.Request) {
	httpapi.Respond(w, http.StatusConflict, struct {
		httpapi.Problem
		Plan api.UninstallPlan `json:"plan"`
	}{httpapi.Problem{Error: "other_objects", Message: e.message, RequestID: httpapi.RequestID(r.Context())}, e.plan})
}

func (h inspection) planUninstall(w http.ResponseWriter, r *http.Request) error {
	if err := httpapi.NoParameters(r.URL.Query(), "GET /v1/addons/{name}/uninstall"); err != nil {
		return err
	}

	plan, err := h.uninstallPlan(w, r)
	if err == nil {
		httpapi.Respond(w, http.StatusOK, plan)
	}

	return err
}

// uninstallPlan returns what an uninstall of the add-on in the URL path would now do.
func (h inspection) uninstallPlan(w http.ResponseWriter, r *http.Request) (api.UninstallPlan, error) {
	var items []api.PlanItem

	err := h.inspect(w, r, func(ctx context.Context, addon string) (err error) {
		items, err = h.inspector.PlanUninstall(ctx, addon)
		return err
	})

	plan := api.UninstallPlan{Deleted: []api.PlanItem{}, Retained: []api.PlanItem{}}

	for _, item := range items {
		if item.Action == string(addons.ActionPrune) {
			plan.Deleted = append(plan.Deleted, item)
		} else {
			plan.Retained = append(plan.Retained, item)
		}
	}

	plan.Digest = request.DigestOf(items)

	return plan, cmp.Or(err, refusalOf(items))
}

// checkShown returns an *otherObjectsError if the uninstall would now delete an object that the list with this digest
// lacks. It also fails if that cannot be determined.
func (h removals) checkShown(w http.ResponseWriter, r *http.Request, digest string) error {
	// The deletion has begun, so this request changes nothing. It may repeat one whose response was lost.
	if addon, err := h.store.currentAddon(r); err != nil || !addon.DeletionTimestamp.IsZero() {
		return err
	}

	plan, err := inspection{store: h.store, inspector: h.inspector}.uninstallPlan(w, r)
	if err != nil {
		return err
	}

	cause := request.Unlisted(plan.Deleted, digest)
	if cause == "" {
		return nil
	}

	return &otherObjectsError{plan: plan, message: "add-on " + httpapi.PathParam(r, "name") + " is unchanged, because " + cause + "; review the list again"}
}

// checkUninstall returns an error if the worker is known to refuse an uninstall. A worker that does not respond in time
// refuses it later.
func (h removals) checkUninstall(ctx context.Context, addon string) error {
	if h.inspector == nil {
		return nil
	}

	// A refusal needs only the inventory, so it comes much sooner than a whole plan.
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	plan, _ := h.inspector.PlanUninstall(ctx, addon)

	return refusalOf(plan)
}

// refusalOf returns the error for an uninstall plan that the worker would refuse, or nil.
func refusalOf(plan []api.PlanItem) error {
	for _, item := range plan {
		if item.Blocked != "" {
			return httpapi.NewError(http.StatusConflict, "cannot_uninstall", item.Blocked)
		}
	}

	return nil
}
