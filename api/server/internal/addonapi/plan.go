package addonapi

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
)

const (
	// maxPlanDownloads limits the plans held in memory at once. A large chart's plan is 60 MB.
	maxPlanDownloads = 2
	// planWriteTimeout is the extra time allowed for sending a plan.
	planWriteTimeout = 2 * time.Minute
)

// plans serves the pending plan of an add-on.
type plans struct {
	store store
	sets  Sets
	// downloads is a semaphore that limits the plans held in memory.
	downloads chan struct{}
}

func (h plans) getPlan(w http.ResponseWriter, r *http.Request) error {
	query := httpapi.ParametersOf(r, "format")
	format := query.Get("format")
	if query.Has("format") && !slices.Contains([]string{"text", "json"}, format) {
		query.Reject("format must be text or json")
	}
	if query.Err != nil {
		return query.Err
	}
	addon, err := h.store.currentAddon(r)
	if err == nil && addon.Suspended() && addon.DeletionTimestamp.IsZero() {
		addon, err = h.planSuspended(w, r, addon)
	}
	if err != nil {
		return err
	}
	if addon.Status.Plan == nil || addon.Status.Plan.Hash == "" {
		return httpapi.NewError(http.StatusNotFound, "no_plan", "no pending plan: add-on "+addon.Name+" is "+describePhase(addon))
	}
	select {
	case h.downloads <- struct{}{}:
		defer func() { <-h.downloads }()
	default:
		httpapi.RetryAfter(w, time.Second)
		return httpapi.NewError(http.StatusServiceUnavailable, "busy", fmt.Sprintf("the limit of %d concurrent plan downloads is reached; retry shortly", maxPlanDownloads))
	}

	p, err := h.sets.Plan(r.Context(), addon)
	switch {
	case errors.Is(err, api.ErrNoPlan), err == nil && p.Hash != addon.Status.Plan.Hash:
		return httpapi.NewError(http.StatusGone, "plan_gone", "plan "+addon.Status.Plan.Hash+" of add-on "+addon.Name+" is no longer stored; the next reconcile recreates it")
	case err != nil:
		return err
	}
	httpapi.ExtendDeadline(w, planWriteTimeout)
	if format == "text" {
		httpapi.WriteAs(w, "text/plain; charset=utf-8", func(out *bufio.Writer) error { return writePlanText(out, &p, addon) })
	} else {
		httpapi.WriteAs(w, "application/json", func(out *bufio.Writer) error { return writePlanJSON(out, &p) })
	}
	return nil
}

// planSuspended returns a copy of a whose status has a new plan, or none. No reconcile plans a suspended add-on.
func (h plans) planSuspended(w http.ResponseWriter, r *http.Request, a *addons.Addon) (*addons.Addon, error) {
	httpapi.ExtendDeadline(w, planWriteTimeout)

	digest, hash, err := h.sets.PlanSuspended(r.Context(), a)
	if err != nil {
		return nil, httpapi.NewError(http.StatusConflict, "suspended", "add-on "+a.Name+" is suspended, and cannot be planned: "+err.Error())
	}
	a = a.DeepCopy()
	a.Status.Sets = &addons.Sets{Plan: digest}
	a.Status.Plan = &addons.Plan{Hash: hash}
	return a, nil
}

// describePhase returns the add-on's phase followed by its status message, if any.
func describePhase(a *addons.Addon) string {
	v := viewOfAddon(a)
	if v.Message == "" {
		return string(v.Phase)
	}
	return string(v.Phase) + ": " + v.Message
}

// writePlanJSON streams the items last, one at a time, to avoid a second copy of the plan in memory.
func writePlanJSON(out *bufio.Writer, p *api.Plan) error {
	text, err := json.Marshal(struct {
		Hash   string         `json:"hash"`
		Made   time.Time      `json:"made,omitzero"`
		Counts api.PlanCounts `json:"counts"`
		Hooks  []api.PlanHook `json:"hooks"`

		Findings []api.PlanFinding `json:"findings,omitempty"`
	}{p.Hash, p.Made, p.Counts, httpapi.OrEmpty(p.Hooks), p.Findings})
	if err != nil {
		return err
	}
	if _, err := out.Write(text[:len(text)-1]); err != nil { // omit the closing brace
		return err
	}
	if _, err := io.WriteString(out, `,"items":[`); err != nil {
		return err
	}
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for i := range p.Items {
		if i > 0 {
			if err := out.WriteByte(','); err != nil {
				return err
			}
		}
		if err := encoder.Encode(&p.Items[i]); err != nil {
			return err
		}
	}
	_, err = io.WriteString(out, "]}\n")
	return err
}
