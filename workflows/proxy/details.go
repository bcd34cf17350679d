package proxy

import (
	"cmp"
	"fmt"
	"strings"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// index updates the search attributes of the object's workflow from status. An operation reports them before it waits.
func (r *run) index(ctx workflow.Context, status wire.ProxyStatus) error {
	if r.op != nil {
		return nil
	}

	return upsert(ctx, progressOf(status))
}

func progressOf(status wire.ProxyStatus) operation.Progress {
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

	return operation.Progress{Phase: status.Phase, Reason: reason, Provider: provider, Healthy: healthy}
}

func upsert(ctx workflow.Context, p operation.Progress) error {
	return workflow.UpsertTypedSearchAttributes(ctx,
		wire.KeyProxyPhase.ValueSet(p.Phase),
		wire.KeyProvider.ValueSet(p.Provider),
		wire.KeyReason.ValueSet(p.Reason),
		wire.KeyHealthy.ValueSet(p.Healthy))
}

// setDetails updates the workflow's current details in the Temporal UI.
func (r *run) setDetails(ctx workflow.Context, next Step) {
	st := r.state.Stored
	facts := operation.Facts{"Proxy: " + r.proxy.String()}
	facts.Add("phase", st.Phase)

	if n := newest(st.Ledger); n != nil {
		facts.Add("instance", n.Name+" on "+location(*n))
	}

	facts.Add("address", addressOf(st))

	if c := condition(st.Conditions, wire.ConditionReady); c != nil {
		facts.Add("reason", strings.TrimSuffix(c.Reason+": "+c.Message, ": "))
	}

	if t := r.state.LastFailure; t != nil {
		facts.Add("last error", t.Type+": "+t.Message)
	}

	facts.Add("next", describeStep(next))
	workflow.SetCurrentDetails(ctx, facts.Markdown())
}

// addressOf returns the proxy's address, or "". It adds the exit address if that is known to differ.
func addressOf(st wire.ProxyStatus) string {
	if st.Host == "" {
		return ""
	}

	if exit := cmp.Or(st.ExitIP, st.ProviderExitIP, st.Host); exit != st.Host {
		return fmt.Sprintf("%s:%d (exit %s)", st.Host, st.Port, exit)
	}

	return fmt.Sprintf("%s:%d", st.Host, st.Port)
}

func describeStep(s Step) string {
	switch s.Kind {
	case AwaitSignal:
		return "wait for a change"
	case Publish:
		return "publish " + headline(s.Status)
	case Count:
		return "count ban reports"
	case AwaitTime:
		return "wait until " + timeOfDay(s.Until) + " UTC"
	case RequestReplacement:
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
