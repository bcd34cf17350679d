package addonapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"regexp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/temporal/wire"
)

// planHashPattern matches the values that spec.approve accepts.
var planHashPattern = regexp.MustCompile(`^[0-9a-v]{52}$`)

type syncRequest struct {
	// Plan is the hash of the plan (the pending changes) to approve. If it is empty, the plan in the Addon's
	// status is approved, unless it could lose data. See also api.NoPlan.
	Plan string `json:"plan"`
}

func (b syncRequest) validate() error {
	if b.Plan != "" && b.Plan != api.NoPlan && !planHashPattern.MatchString(b.Plan) {
		return httpapi.BadRequest("invalid_body", "plan is not a valid plan hash; GET /v1/addons/{name} returns the pending one")
	}
	return nil
}

// approvals approves plans.
type approvals struct {
	objects request.RemovalClient
	sets    Sets
	log     *slog.Logger
}

func (h approvals) syncAddon(w http.ResponseWriter, r *http.Request) error {
	addon, requested, err := h.approvePlan(r)
	switch {
	case err == nil:
		if cmp.Or(addon.Status.Plan, &addons.Plan{}).Hash == "" && requested != addon.Spec.Approve {
			addon.Spec.Approve = "" // the request retries the add-on or its tests, and approves no plan
		}
		h.log.InfoContext(r.Context(), "a plan was approved", slog.String("addon", addon.Name), slog.String("plan", addon.Spec.Approve),
			slog.String("client", httpapi.CallerOf(r).Name), slog.String("requestID", httpapi.RequestID(r.Context())))
		workflow := wire.AddonID(wire.AddonRef{Name: addon.Name, UID: string(addon.UID)})
		httpapi.Respond(w, http.StatusAccepted, api.Approval{Plan: addon.Spec.Approve, Generation: addon.Generation, WorkflowID: workflow})
		return nil
	case errors.Is(err, request.ErrNoPlan), errors.Is(err, request.ErrOtherPlan):
		return h.refuseApproval(r, requested, errors.Is(err, request.ErrOtherPlan))
	}

	return refusalOfSync(r, err)
}

// refusalOfSync returns the response for an error of request.Approve or request.Fetch.
func refusalOfSync(r *http.Request, err error) error {
	switch {
	case errors.Is(err, request.ErrGone):
		return errUnknownAddon
	case errors.Is(err, request.ErrDeleting):
		return httpapi.NewError(http.StatusConflict, "being_deleted", "add-on "+httpapi.PathParam(r, "name")+" is being deleted and cannot be synced")
	case errors.Is(err, request.ErrSuspended):
		return httpapi.NewError(http.StatusConflict, "suspended", "add-on "+httpapi.PathParam(r, "name")+" is suspended: set spec.suspend to false and remove the annotation "+
			addons.AnnotationPaused+", then retry")
	case errors.Is(err, request.ErrHashRequired):
		return httpapi.NewError(http.StatusConflict, "hash_required", err.Error())
	}
	return err
}

// refuseApproval responds with 409, and names the pending plan or the add-on's current phase.
func (h approvals) refuseApproval(r *http.Request, requested string, other bool) error {
	latest, err := readAddon(r, h.objects) // the cache may be older than the state that caused the refusal
	if err != nil {
		return err
	}

	if p := latest.Status.Plan; other && p != nil && p.Hash != "" {
		return httpapi.NewError(http.StatusConflict, "other_plan", "plan "+requested+" of add-on "+latest.Name+" is not pending; the pending plan is "+p.Hash+
			": review it with `fairlead addon diff "+latest.Name+"` before approving")
	}

	return httpapi.NewError(http.StatusConflict, "no_plan", "add-on "+latest.Name+" has no plan to approve: it is "+describePhase(latest)+cmp.Or(request.NoPlanRemedy(latest), "; see fairlead addon list"))
}

// approvePlan validates the request and records the approval on the Addon. It also returns the plan hash that
// the request named.
func (h approvals) approvePlan(r *http.Request) (*addons.Addon, string, error) {
	if err := httpapi.OperatorOnly(r, "sync add-ons"); err != nil {
		return nil, "", err
	}
	if err := httpapi.NoParameters(r.URL.Query(), "POST /v1/addons/{name}/sync"); err != nil {
		return nil, "", err
	}
	var body syncRequest
	if err := httpapi.DecodeIfAny(r, &body); err != nil {
		return nil, "", err
	}
	if err := body.validate(); err != nil {
		return nil, "", err
	}
	name, err := addonName(r)
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()

	sign, err := h.sets.Signer(ctx)
	if err != nil {
		return nil, "", err
	}
	addon, err := request.Approve(ctx, h.objects, name, "", request.Approval{Plan: body.Plan, Who: httpapi.CallerOf(r).Name, Sign: sign})
	return addon, body.Plan, err
}
