package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"regexp"

	"example.com/fairlead/api/addons/approve"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// planHashPattern matches the values that spec.approve accepts.
var planHashPattern = regexp.MustCompile(`^[0-9a-v]{52}$`)

type syncRequest struct {
	// Plan is the hash of the plan (the pending changes) to approve. If it is empty, the plan in the Addon's
	// status is approved.
	Plan string `json:"plan"`
}

func (b syncRequest) validate() error {
	if b.Plan != "" && !planHashPattern.MatchString(b.Plan) {
		return badRequest("invalid_body", "plan is not a valid plan hash; GET /v1/addons/{name} returns the pending one")
	}
	return nil
}

// approval identifies the approved plan and the workflow that applies it.
type approval struct {
	Plan string `json:"plan"`
	// Generation is the Addon's generation after the approval. The status reflects the approval once
	// observedGeneration reaches it.
	Generation int64  `json:"generation"`
	WorkflowID string `json:"workflowID"`
}

func (s *server) syncAddon(w http.ResponseWriter, r *http.Request, a *Addons) error {
	addon, requested, err := approvePlan(r, a)
	switch {
	case err == nil:
		if addon.Status.FailedTests() && requested == "" {
			addon.Spec.Approve = "" // the request runs the tests again, and approves no plan
		}
		s.Log.InfoContext(r.Context(), "a plan was approved", slog.String("addon", addon.Name), slog.String("plan", addon.Spec.Approve),
			slog.String("client", callerOf(r).name), slog.String("requestID", requestID(r.Context())))
		respond(w, r, http.StatusAccepted, approval{addon.Spec.Approve, addon.Generation, wire.AddonID(wire.AddonRef{Name: addon.Name, UID: string(addon.UID)})})
		return nil
	case errors.Is(err, approve.ErrGone):
		return errUnknownAddon
	case errors.Is(err, approve.ErrDeleting):
		respondError(w, r, http.StatusConflict, "being_deleted", "add-on "+pathParam(r, "name")+" is being deleted and cannot be synced")
		return nil
	case errors.Is(err, approve.ErrSuspended):
		respondError(w, r, http.StatusConflict, "suspended", "add-on "+pathParam(r, "name")+" is suspended: set spec.suspend to false and remove the annotation "+
			addons.AnnotationPaused+", then retry")
		return nil
	case errors.Is(err, approve.ErrNothing), errors.Is(err, approve.ErrOther):
		return refuseApproval(w, r, a, requested, errors.Is(err, approve.ErrOther))
	}
	return err
}

// refuseApproval responds with 409, and names the pending plan or the add-on's current phase.
func refuseApproval(w http.ResponseWriter, r *http.Request, a *Addons, requested string, other bool) error {
	latest, err := readAddon(r, a.Objects) // the cache may be older than the state that caused the refusal
	if err != nil {
		return err
	}
	path := "/v1/addons/" + latest.Name
	if p := latest.Status.Plan; other && p != nil && p.Hash != "" {
		respondError(w, r, http.StatusConflict, "other_plan", "plan "+requested+" of add-on "+latest.Name+" is not pending; the pending plan is "+p.Hash+
			": review it with `fairlead addon diff "+latest.Name+"` or GET "+path+"/plan before approving")
		return nil
	}
	respondError(w, r, http.StatusConflict, "no_plan", "add-on "+latest.Name+" has no plan to approve: it is "+describePhase(latest)+cmp.Or(approve.Remedy(latest), ": GET "+path+" has details"))
	return nil
}

// approvePlan validates the request and records the approval on the Addon. It also returns the plan hash that
// the request named.
func approvePlan(r *http.Request, a *Addons) (*addons.Addon, string, error) {
	if err := operatorOnly(r, "sync add-ons"); err != nil {
		return nil, "", err
	}
	if err := noParameters(r.URL.Query(), "POST /v1/addons/{name}/sync"); err != nil {
		return nil, "", err
	}
	var body syncRequest
	if err := decodeIfAny(r, &body); err != nil {
		return nil, "", err
	}
	if err := body.validate(); err != nil {
		return nil, "", err
	}
	name, err := addonName(r)
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeout(r.Context(), kubeWriteTimeout)
	defer cancel()
	sign, err := a.Sets.Signer(ctx)
	if err != nil {
		return nil, "", err
	}
	addon, err := approve.Ask(ctx, a.Objects, name, "", approve.Request{Plan: body.Plan, Who: callerOf(r).name, Sign: sign})
	return addon, body.Plan, err
}
