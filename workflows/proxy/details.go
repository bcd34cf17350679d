package proxy

import (
	"fmt"
	"strings"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// index updates the workflow's search attributes from status.
func (r *run) index(ctx workflow.Context, status wire.ProxyStatus) error {
	reason, healthy := "", false
	if c := condition(status.Conditions, wire.ConditionReady); c != nil {
		reason = c.Reason
	}
	if c := condition(status.Conditions, wire.ConditionHealthy); c != nil {
		healthy = c.Status == wire.True
	}
	provider := ""
	if n := newest(status.Ledger); n != nil {
		provider = n.Provider
	}
	return workflow.UpsertTypedSearchAttributes(ctx,
		wire.KeyProxyPhase.ValueSet(status.Phase),
		wire.KeyProvider.ValueSet(provider),
		wire.KeyReason.ValueSet(reason),
		wire.KeyHealthy.ValueSet(healthy))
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
	b.WriteString("| Proxy | " + r.proxy.String() + " |\n|---|---|\n")
	row("phase", st.Phase)
	if n := newest(st.Ledger); n != nil {
		row("instance", n.Name+" on "+location(*n))
	}
	if st.Host != "" {
		row("address", fmt.Sprintf("%s:%d", st.Host, st.Port))
	}
	if c := condition(st.Conditions, wire.ConditionReady); c != nil {
		row("reason", strings.TrimSuffix(c.Reason+": "+c.Message, ": "))
	}
	if t := r.state.Trouble; t != nil {
		row("last error", t.Type+": "+t.Message)
	}
	row("next", describeStep(next))
	workflow.SetCurrentDetails(ctx, b.String())
}

func describeStep(s Step) string {
	switch s.Kind {
	case Park:
		return "wait for a change"
	case Publish:
		return "publish " + headline(s.Status)
	case Count:
		return "count ban reports"
	case Rest:
		return "wait until " + timeOfDay(s.Until) + " UTC"
	case Condemn:
		return "request a new address"
	}
	if verb, ok := stepVerbs[s.Kind]; ok {
		return verb + " " + s.Entry.Name
	}
	return strings.ToLower(string(s.Kind))
}

// headline summarizes a status in one line.
func headline(st wire.ProxyStatus) string {
	c := condition(st.Conditions, wire.ConditionReady)
	if c == nil || c.Reason == st.Phase {
		return "status " + st.Phase
	}
	return "status " + st.Phase + " (" + c.Reason + ")"
}
