package addonapi

import (
	"bufio"
	"fmt"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

// writePlanText writes the plan in human-readable form: a summary, each object with its diff, the hooks, and the
// next step.
func writePlanText(out *bufio.Writer, p *api.Plan, a *addons.Addon) error {
	_, _ = fmt.Fprintf(out, "add-on %s is %s\nplan %s: %s\n", a.Name, describePhase(a), p.Hash, DescribeCounts(p.Counts))
	for i := range p.Items {
		writeItem(out, &p.Items[i])
	}
	if len(p.Hooks) > 0 {
		_, _ = fmt.Fprintln(out, "\nhooks that would run:")
	}
	for _, h := range p.Hooks {
		_, _ = fmt.Fprintf(out, "  %s %s, weight %d\n", strings.Join(h.Events, ","), nameOf(h.Object), h.Weight)
	}
	_, err := fmt.Fprintf(out, "\n%s\n", nextStep(a, p.Hash))
	return err // a bufio.Writer's first error is sticky, so err also covers the earlier writes
}

// nextStep tells the user what to do about the plan, given the reason that stops it.
func nextStep(a *addons.Addon, plan string) string {
	approve := fmt.Sprintf("fairlead addon sync %s --plan %s", a.Name, plan)
	sync := a.Status.Sync

	switch waitingFor := a.Status.Summarize().WaitingFor; {
	case a.Suspended():
		return "nothing is applied until the add-on is resumed, which plans it again"
	case a.Status.Phase == addons.PhaseSyncing && sync != nil && sync.Next != "" && sync.PlanHash == plan:
		return "this plan is being applied; the newer change gets its own plan once this sync ends or reaches a safe point"
	case waitingFor == addons.WaitingForRetry:
		return "the sync failed; retry it now with: fairlead addon sync " + a.Name
	case waitingFor == addons.WaitingForApproval:
		return "approve it with: " + approve
	case rejectionOf(a) != "":
		return "this plan includes a rejected change: " + rejectionOf(a) + "\nfix or revert that change in git; approving the plan would apply it too"
	case waitingFor == string(addons.HoldFollow):
		return "the plan waits for a followed cluster; apply it without waiting with: " + approve
	case waitingFor != "":
		return "the plan is waiting for: " + waitingFor
	case a.Status.Phase == addons.PhaseBlocked, a.Status.Phase == addons.PhaseError:
		return fmt.Sprintf("the add-on is %s; approving the plan does not unblock it", a.Status.Phase)
	}
	return "no approval is needed; the plan is applied automatically"
}

func writeItem(out *bufio.Writer, i *api.PlanItem) {
	if i.Action == "unchanged" && i.Blocked == "" && i.Warning == "" && !i.Adopts {
		return
	}
	_, _ = fmt.Fprintf(out, "\n%s %s\n", i.Action, nameOf(i.Object))
	for _, remark := range []struct{ label, text string }{
		{"blocked", i.Blocked},
		{"unverified", i.Unverified},
		{"cannot be changed in place", strings.Join(i.Immutable, ", ")},
		{"held by", i.Owner},
		{"note", i.Note},
		{"warning", i.Warning},
	} {
		if remark.text != "" {
			_, _ = fmt.Fprintf(out, "  %s: %s\n", remark.label, remark.text)
		}
	}
	if i.Adopts {
		_, _ = fmt.Fprintln(out, "  already exists and will be adopted")
	}
	if i.Diff != "" {
		_, _ = fmt.Fprintln(out, strings.TrimSuffix(i.Diff, "\n"))
	}
}

// nameOf formats an object reference, such as "Deployment.apps shop/web".
func nameOf(o api.Object) string {
	kind, name := o.Kind, o.Name
	if o.Group != "" {
		kind += "." + o.Group
	}
	if o.Namespace != "" {
		name = o.Namespace + "/" + name
	}
	return kind + " " + name
}

// DescribeCounts lists the non-zero counts.
func DescribeCounts(c api.PlanCounts) string {
	var parts []string
	for _, n := range []struct {
		count int
		what  string
	}{
		{c.Create, "to create"}, {c.Update, "to update"}, {c.Replace, "to replace"}, {c.Prune, "to prune"},
		{c.Keep, "kept"}, {c.Unchanged, "unchanged"}, {c.Unverified, "unverified"}, {c.Blocked, "blocked"},
	} {
		if n.count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n.count, n.what))
		}
	}
	if len(parts) == 0 {
		return "no objects"
	}
	return strings.Join(parts, ", ")
}
