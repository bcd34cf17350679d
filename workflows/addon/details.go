package addon

import (
	"fmt"
	"strings"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// index updates the workflow's search attributes from status.
func (r *run) index(ctx workflow.Context, status wire.AddonStatus) error {
	return workflow.UpsertTypedSearchAttributes(ctx,
		wire.KeyAddonPhase.ValueSet(status.Phase),
		wire.KeyHealthy.ValueSet(status.Health.Status == wire.Healthy))
}

// setDetails updates the workflow's current details in the Temporal UI.
func (r *run) setDetails(ctx workflow.Context, next Step) {
	st := r.state.Stored
	var b strings.Builder
	row := func(k, v string) {
		if v != "" {
			fmt.Fprintf(&b, "| %s | %s |\n", k, strings.NewReplacer("|", `\|`, "\n", " ").Replace(v))
		}
	}
	b.WriteString("| Add-on | " + r.addon.String() + " |\n|---|---|\n")
	row("phase", st.Phase)
	row("revision", st.Revision)
	row("message", st.Message)
	row("plan", describePlan(st))
	row("health", strings.TrimSuffix(st.Health.Status+": "+st.Health.Message, ": "))
	if f := r.state.Failure; f != nil {
		row("last error", f.Message)
	}
	row("next", r.describeStep(next))
	workflow.SetCurrentDetails(ctx, b.String())
}

// describePlan summarizes the pending plan, if there is one.
func describePlan(st wire.AddonStatus) string {
	if st.PlanHash == "" {
		return ""
	}
	c := st.Counts
	return fmt.Sprintf("%d to create, %d to update, %d to replace, %d to prune, %d unchanged (%s)", c.Create, c.Update, c.Replace, c.Prune, c.Unchanged, st.PlanHash)
}

func (r *run) describeStep(s Step) string {
	switch s.Kind {
	case Park:
		if f := r.state.Failure; f != nil {
			return "retry at " + f.Until.UTC().Format("15:04:05") + " UTC, or at the next change"
		}
		if hold := r.state.Stored.Hold; hold.Reason != "" {
			return "wait: " + hold.Message
		}
		return "wait for a change"
	case Publish:
		return "publish " + headline(s.Status)
	case Apply:
		return asRollback(r.state.Work.Preview, applySummaries[s.Part])
	case Verify:
		return "wait until the upgrade is healthy, or roll back at " + s.Until.Format("15:04:05") + " UTC"
	case Hook:
		return "the " + s.Hook.Event + " hook " + s.Hook.Kind + " " + s.Hook.Name
	}
	return strings.ToLower(string(s.Kind))
}

// maxHeadline bounds a status's headline, in runes. The Temporal UI's timeline draws it beside the activity's name and
// bar, and does not wrap it.
const maxHeadline = 60

// headline summarizes a status by the first clause of its message.
func headline(st wire.AddonStatus) string {
	clause, _, _ := strings.Cut(st.Message, "; ")
	clause, _, _ = strings.Cut(clause, " (")
	line := strings.TrimSuffix("status "+st.Phase+": "+clause, ": ")
	if runes := []rune(line); len(runes) > maxHeadline {
		return string(runes[:maxHeadline-1]) + "…"
	}
	return line
}

// maxSummaryMessage bounds a message that is quoted in a status or in the summary of an activity, in runes.
const maxSummaryMessage = 120

func truncateSummary(message string) string {
	if runes := []rune(message); len(runes) > maxSummaryMessage {
		return string(runes[:maxSummaryMessage]) + "…"
	}
	return message
}
