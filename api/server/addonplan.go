package server

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const (
	// maxPlanDownloads limits the plans held in memory at once. A large chart's plan is 60 MB.
	maxPlanDownloads = 2
	// planWriteTimeout is the extra time allowed for sending a plan.
	planWriteTimeout = 2 * time.Minute
)

// Plan describes the changes that a sync of an add-on would make. It contains no secrets.
type Plan struct {
	Hash   string     `json:"hash"`
	Made   time.Time  `json:"made,omitzero"`
	Counts PlanCounts `json:"counts"`
	Hooks  []PlanHook `json:"hooks"`
	// Items is omitted by json.Marshal because the handler streams the items one at a time.
	Items []PlanItem `json:"-"`
}

// PlanCounts counts the items of a plan. Unverified and blocked items are also counted under their action.
type PlanCounts struct {
	Create     int `json:"create"`
	Update     int `json:"update"`
	Replace    int `json:"replace"`
	Prune      int `json:"prune"`
	Unchanged  int `json:"unchanged"`
	Keep       int `json:"keep"`
	Unverified int `json:"unverified"`
	Blocked    int `json:"blocked"`
}

// PlanItem is the planned change to one object.
type PlanItem struct {
	addons.ObjectRef

	// Action is create, update, replace, prune, unchanged or keep.
	Action string `json:"action"`
	// Diff is a unified diff with secrets masked.
	Diff string `json:"diff,omitempty"`
	// Immutable names the fields that only a replacement can change.
	Immutable []string `json:"immutable,omitempty"`
	// Unverified is the reason why the change could not be checked with a dry run.
	Unverified string `json:"unverified,omitempty"`
	// Blocked is the reason why the change is not allowed.
	Blocked string `json:"blocked,omitempty"`
	// Owner is the tool or add-on that currently manages the object.
	Owner string `json:"owner,omitempty"`
	// Note is the reason why the object is retained instead of pruned, if Action is keep.
	Note string `json:"note,omitempty"`
	// Adopts is true if an existing object is taken over.
	Adopts bool `json:"adopts,omitempty"`
	// Warning names hazards such as a regenerated secret or an unknown field.
	Warning string `json:"warning,omitempty"`
}

// PlanHook is a hook that the sync would run.
type PlanHook struct {
	addons.ObjectRef

	Events []string `json:"events"`
	Weight int      `json:"weight"`
}

func (s *server) getPlan(w http.ResponseWriter, r *http.Request, a *Addons) error {
	text, err := wantsText(r.URL.Query())
	if err != nil {
		return err
	}
	addon, err := a.cachedAddon(r)
	if err != nil {
		return err
	}
	if addon.Status.Plan == nil || addon.Status.Plan.Hash == "" {
		respondError(w, r, http.StatusNotFound, "no_plan", "no pending plan: add-on "+addon.Name+" is "+describePhase(addon))
		return nil
	}
	select {
	case s.planDownloads <- struct{}{}:
		defer func() { <-s.planDownloads }()
	default:
		retryAfter(w, time.Second)
		respondError(w, r, http.StatusServiceUnavailable, "busy", fmt.Sprintf("the limit of %d concurrent plan downloads is reached; retry shortly", maxPlanDownloads))
		return nil
	}
	p, err := a.Sets.Plan(r.Context(), addon)
	switch {
	case errors.Is(err, ErrNoPlan), err == nil && p.Hash != addon.Status.Plan.Hash:
		respondError(w, r, http.StatusGone, "plan_gone", "plan "+addon.Status.Plan.Hash+" of add-on "+addon.Name+" is no longer stored; the next reconcile recreates it")
		return nil
	case err != nil:
		return err
	}
	extendDeadline(w, planWriteTimeout)
	if text {
		writeAs(w, "text/plain; charset=utf-8", func(out *bufio.Writer) error { return p.writeText(out, addon) })
	} else {
		writeAs(w, contentJSON[0], p.writeJSON)
	}
	return nil
}

func wantsText(query url.Values) (bool, error) {
	for k, values := range query {
		switch {
		case k != "format":
			return false, badRequest("invalid_query", "unknown parameter %q: use format=text or format=json", k)
		case len(values) > 1:
			return false, badRequest("invalid_query", "format is given %d times", len(values))
		case values[0] != "text" && values[0] != "json":
			return false, badRequest("invalid_query", "format must be text or json")
		}
	}
	return query.Get("format") == "text", nil
}

// describePhase returns the add-on's phase followed by its status message, if any.
func describePhase(a *addons.Addon) string {
	v := viewOfAddon(a)
	if v.Message == "" {
		return string(v.Phase)
	}
	return string(v.Phase) + ": " + v.Message
}

// writeAs streams a response that is too large to buffer.
func writeAs(w http.ResponseWriter, contentType string, write func(*bufio.Writer) error) {
	w.Header().Set("Content-Type", contentType)
	w.Header()["Cache-Control"] = noStore
	w.WriteHeader(http.StatusOK)
	out := bufio.NewWriterSize(w, 64<<10)
	// A write error means that the client has disconnected.
	if write(out) == nil {
		_ = out.Flush()
	}
}

// writeJSON streams the items last, one at a time, to avoid a second copy of the plan in memory.
func (p *Plan) writeJSON(out *bufio.Writer) error {
	head := *p
	head.Hooks = orEmpty(p.Hooks)
	text, err := json.Marshal(head)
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
