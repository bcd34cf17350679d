package preview

import (
	"slices"

	"example.com/fairlead/internal/addons/plan"
)

// limitForcedJobs leaves plan.Item.Forced set only if no replacement of the plan needs approval.
func (p *planning) limitForcedJobs() {
	out := p.out.Plan
	out.MayForce = p.mayForce()

	needsApproval := func(item plan.Item) bool { return item.Action == plan.Replace && !item.Forced }
	if out.MayForce && !slices.ContainsFunc(out.Items, needsApproval) {
		return
	}

	for i := range out.Items {
		out.Items[i].Forced = false
	}
}

// mayForce returns plan.Plan.MayForce. A plan inherits it from the stored plan of the same content, so one that release
// 0.13.0 has made wait keeps waiting.
func (p *planning) mayForce() bool {
	earlier := p.before.plan

	i := slices.Index(p.before.digests, earlier.Render)
	if i < 0 { // there is no stored plan, or it is lost
		return p.addon.Status.Sets == nil || p.addon.Status.Sets.Plan == ""
	}

	if p.before.renders[i].Content != p.out.Render.Content {
		return true
	}

	// A Job that this sync has written still differs if a webhook edits it. Each retry would run it again.
	wasWritten := func(item plan.Item) bool {
		return item.Forced && !slices.ContainsFunc(earlier.Items, func(was plan.Item) bool { return was.Action == plan.Replace && was.UID == item.UID })
	}
	repeats := p.resumesStoredPlan() && slices.ContainsFunc(p.out.Plan.Items, wasWritten)

	return earlier.MayForce && !repeats
}
