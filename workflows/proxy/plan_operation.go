package proxy

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// These pure functions divide the steps of Next between the Proxy's workflow and its operations.

// operationReasons has the search attribute Reason of each type of operation.
var operationReasons = map[string]string{
	wire.WorkflowProxyCreate:  wire.ReasonProvisioning,
	wire.WorkflowProxyReplace: wire.ReasonReplacing,
	wire.WorkflowProxyDelete:  wire.ReasonDeleting,
}

const retriesSuffix = " (retries)"

// dueOperation returns the operation that starts with the next step, if any.
func dueOperation(s *State, proxy wire.ProxyRef, want wire.Claim, next Step, now time.Time) (operation.Record, bool) {
	if !want.Operations || !s.planAtLeast7() || want.Gone || want.ClusterID != s.ClusterID {
		return operation.Record{}, false
	}

	// The next step may only publish the status that announces the work, so ask for the decision behind it.
	v := s.withResumeDelay(decide(*s, want, now), now)
	if !s.needsOperation(v.step) {
		return operation.Record{}, false
	}

	op := newOperation(s, proxy, want, v)

	// A replacement that resumes has lost its old address, and perhaps its old instance, so reuse its description.
	if last := s.Operations.Unfinished; last != nil && resumes(op, *last) {
		op = *last
	}

	op.Retry = op.Failure != "" || v.step.Quiet || failureOf(s, next) != ""
	if op.Retry {
		op.Summary = strings.TrimSuffix(op.Summary, retriesSuffix) + retriesSuffix
	}

	op.Reported = progressOf(s.Stored)
	if next.Kind == Publish {
		op.Reported = progressOf(next.Status)
	}

	return op, true
}

// resumes reports whether op continues the work of an unfinished operation.
func resumes(op, last operation.Record) bool {
	if op.Type == wire.WorkflowProxyCreate {
		return last.Type != wire.WorkflowProxyDelete
	}

	return op.Type == last.Type && op.Subject == last.Subject
}

// needsOperation reports whether a step is the work of creating or removing an instance.
func (s *State) needsOperation(step Step) bool {
	switch step.Kind {
	case Prepare, Create, Drain, Delete, Vanish, Disown:
		return true
	case Settle:
		return !s.serving(s.find(step.Entry))
	}

	return false
}

// withResumeDelay postpones the work of an operation that a user has just canceled or terminated, and says so.
func (s *State) withResumeDelay(v decision, now time.Time) decision {
	if ops := s.Operations; ops.Interrupted != "" && ops.ResumeAt.After(now) && s.needsOperation(v.step) {
		v.msg = s.message(msgInterrupted, ops.Interrupted, timeOfDay(ops.ResumeAt))
		v.step = Step{Kind: Rest, Entry: v.step.Entry, Until: ops.ResumeAt}
	}

	return v
}

// newOperation describes the operation that carries out a decision.
func newOperation(s *State, proxy wire.ProxyRef, want wire.Claim, v decision) operation.Record {
	op := operation.Record{Type: wire.WorkflowProxyCreate, Summary: "Create", Facts: operation.Facts{"Proxy: " + proxy.String()}}
	reason := v.msg.text

	switch instance := s.find(v.step.Entry); {
	case want.Deleting:
		reason = "the Proxy was deleted"

		fallthrough
	case want.External:
		op.Type = wire.WorkflowProxyDelete
		op.Summary = "Delete"
	case !instance.Fresh && v.step.Kind != Settle:
		op.Type = wire.WorkflowProxyReplace
		op.Summary = "Replace"
		op.Subject = fmt.Sprint(instance.Incarnation)
	case instance.Seen.State == wire.StateHalted:
		reason = "the instance is halted, and is started again"
	default:
		reason = "the Proxy has no running instance"
	}

	op.Summary += fmt.Sprintf(" %s on %s: %s", proxy, v.step.Entry.Provider, reason)
	op.Facts.Add("reason", reason)
	op.Facts.Add("provider", location(v.step.Entry))
	op.Facts.Add("old address", addressOf(s.Stored))

	return op
}

// outcomeOf returns how an operation ends before the next step, or the zero value if it runs that step.
func outcomeOf(op *operation.Record, s *State, want wire.Claim, next Step) operation.Outcome {
	deletes := op.Type == wire.WorkflowProxyDelete

	switch {
	case op.Displaced:
		return op.Unfinished("another workflow has taken over")
	case want.Gone, want.Deleting && !deletes:
		return op.Unfinished("the Proxy was deleted")
	case !want.Deleting && want.External != deletes:
		return op.Unfinished("the Proxy's mode changed")
	case deletes && len(s.Ledger) == 0:
		return operation.Outcome{Status: operation.Completed, Message: "all instances were deleted"}
	case next.Kind == Release:
		return operation.Outcome{Status: operation.Completed, Message: "the instances were abandoned, as the annotation " + wire.AnnotationSkipCleanup + " requests"}
	case !deletes && s.runsSuccessorOf(op.Subject):
		return operation.Outcome{Status: operation.Completed, Message: "running at the new address " + addressOf(s.Stored)}
	case s.continues(op, next):
		return operation.Outcome{}
	}

	return op.Unfinished(cmp.Or(s.provisioned().Message, "no longer needed"))
}

// continues reports whether the next step advances an unfinished operation.
func (s *State) continues(op *operation.Record, next Step) bool {
	if isBookkeeping(next) {
		return true
	}

	works := s.needsOperation(next) || next.Kind == Get || s.waitsToCreate(next)

	return works && (op.Retry || op.Failure == "")
}

// runsSuccessorOf reports whether the status has the address of a running instance other than the given incarnation,
// and no other instance is left.
func (s *State) runsSuccessorOf(incarnation string) bool {
	if len(s.Ledger) != 1 || s.Stored.Host == "" {
		return false
	}

	instance := &s.Ledger[0]

	return s.serving(instance) && !instance.Fresh && fmt.Sprint(instance.Incarnation) != incarnation
}

// failureOf returns the published failure that the next step retries or waits for, or "". A full zone is not a failure
// while another one can be tried.
func failureOf(s *State, next Step) string {
	c := s.provisioned()
	retries := next.Quiet && next.Kind != AwaitTurn
	stopped := next.Kind == Park && (s.Stored.Phase == wire.PhaseFailed || c.Reason == wire.ReasonUnavailable)

	if retries || stopped || s.waitsToCreate(next) || c.Reason == wire.ReasonNoAddress {
		return cmp.Or(c.Message, c.Reason)
	}

	return ""
}

// waitsToCreate reports whether a step waits for the next attempt to create an instance. A proxy that has an address
// only rests until its deadline to respond.
func (s *State) waitsToCreate(step Step) bool { return step.Kind == Rest && s.Stored.Host == "" }

// isBookkeeping reports whether a step only records what other steps do.
func isBookkeeping(step Step) bool {
	return step.Kind == Publish || step.Kind == Enter || step.Kind == Forget
}

// provisioned returns the published condition Provisioned, or the zero value.
func (s *State) provisioned() wire.Condition {
	return *cmp.Or(condition(s.Stored.Conditions, wire.ConditionProvisioned), &wire.Condition{})
}
