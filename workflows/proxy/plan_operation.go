package proxy

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// These pure functions divide the steps of Next between the Proxy's workflow and its operations. What is specific to one
// operation is in create.go, replace.go and delete.go.

// operationReasons has the search attribute Reason of each type of operation.
var operationReasons = map[string]string{
	wire.WorkflowProxyCreate:  wire.ReasonProvisioning,
	wire.WorkflowProxyReplace: wire.ReasonReplacing,
	wire.WorkflowProxyDelete:  wire.ReasonDeleting,
}

const retriesSuffix = " (retries)"

// dueOperation returns the operation that starts with the next step, if any.
func dueOperation(s *State, proxy wire.ProxyRef, want wire.Claim, next Step, now time.Time) (operation.Record, bool) {
	if want.Gone || want.ClusterID != s.ClusterID {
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
	case Prepare, Create, Drain, Delete, AwaitDeletion, Disown:
		return true
	case AwaitInstance:
		return !s.serving(s.find(step.Entry))
	}

	return false
}

// withResumeDelay postpones the work of an operation that a user has just canceled or terminated, and says so.
func (s *State) withResumeDelay(v decision, now time.Time) decision {
	if ops := s.Operations; ops.Interrupted != "" && ops.ResumeAt.After(now) && s.needsOperation(v.step) {
		v.msg = newMessage(msgInterrupted, ops.Interrupted, timeOfDay(ops.ResumeAt))
		v.step = Step{Kind: AwaitTime, Entry: v.step.Entry, Until: ops.ResumeAt}
	}

	return v
}

// newOperation describes the operation that carries out a decision.
func newOperation(s *State, proxy wire.ProxyRef, want wire.Claim, v decision) operation.Record {
	var (
		op     operation.Record
		reason string
	)

	switch instance := s.find(v.step.Entry); {
	case startsDeletion(want):
		op, reason = describeDeletion(want, v)
	case startsReplacement(instance, v.step):
		op, reason = describeReplacement(instance, v)
	default:
		op, reason = describeCreation(instance)
	}

	op.Summary += fmt.Sprintf(" %s on %s: %s", proxy, v.step.Entry.Provider, reason)
	op.Facts.Add("Proxy", proxy.String())
	op.Facts.Add("reason", reason)
	op.Facts.Add("provider", location(v.step.Entry))
	op.Facts.Add("old address", addressOf(s.Stored))

	return op
}

// outcomeOf is the ending that all operations share. result is empty until the operation has reached its goal.
func outcomeOf(op *operation.Record, s *State, want wire.Claim, next Step, result string) operation.Outcome {
	deletes := op.Type == wire.WorkflowProxyDelete

	switch {
	case op.Displaced:
		return op.Unfinished("another workflow has taken over")
	case want.Gone, want.Deleting && !deletes:
		return op.Unfinished("the Proxy was deleted")
	case startsDeletion(want) != deletes:
		return op.Unfinished("the Proxy's mode changed")
	case result != "":
		return operation.Done(result)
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

// failureOf returns the published failure that the next step retries or waits for, or "". A full zone is not a failure
// while another one can be tried.
func failureOf(s *State, next Step) string {
	c := s.provisioned()
	retries := next.Quiet && next.Kind != AwaitTurn
	stopped := next.Kind == AwaitSignal && (s.Stored.Phase == wire.PhaseFailed || c.Reason == wire.ReasonUnavailable)

	if retries || stopped || s.waitsToCreate(next) || c.Reason == wire.ReasonNoAddress {
		return cmp.Or(c.Message, c.Reason)
	}

	return ""
}

// waitsToCreate reports whether a step waits for the next attempt to create an instance. A proxy that has an address
// only rests until its deadline to respond.
func (s *State) waitsToCreate(step Step) bool { return step.Kind == AwaitTime && s.Stored.Host == "" }

// isBookkeeping reports whether a step only records what other steps do.
func isBookkeeping(step Step) bool {
	return step.Kind == Publish || step.Kind == AddEntry || step.Kind == RemoveEntry
}

// provisioned returns the published condition Provisioned, or the zero value.
func (s *State) provisioned() wire.Condition {
	return *cmp.Or(condition(s.Stored.Conditions, wire.ConditionProvisioned), &wire.Condition{})
}
