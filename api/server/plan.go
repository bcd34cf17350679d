package server

import (
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/messages/plantext"
)

// Plan describes the changes that a sync of an add-on would make. It contains no secrets.
type Plan struct {
	Hash   string     `json:"hash"`
	Made   time.Time  `json:"made,omitzero"`
	Counts PlanCounts `json:"counts"`
	Hooks  []PlanHook `json:"hooks"`
	// Findings are the harm for which the plan waits for approval.
	Findings []api.PlanFinding `json:"findings,omitempty"`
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

// String lists the non-zero counts.
func (c PlanCounts) String() string { return plantext.Counts(api.PlanCounts(c)) }

// response converts p to the client's type. The two share their diffs.
func (p *Plan) response() api.Plan {
	out := api.Plan{Hash: p.Hash, Made: p.Made, Counts: api.PlanCounts(p.Counts), Findings: p.Findings}
	for _, i := range p.Items {
		out.Items = append(out.Items, api.PlanItem{
			Object: api.Object(i.ObjectRef), Action: i.Action, Diff: i.Diff, Immutable: i.Immutable, Unverified: i.Unverified,
			Blocked: i.Blocked, Owner: i.Owner, Note: i.Note, Adopts: i.Adopts, Warning: i.Warning,
		})
	}
	for _, h := range p.Hooks {
		out.Hooks = append(out.Hooks, api.PlanHook{Object: api.Object(h.ObjectRef), Events: h.Events, Weight: h.Weight})
	}
	return out
}
