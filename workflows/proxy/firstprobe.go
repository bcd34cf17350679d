package proxy

import (
	"cmp"
	"strings"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// This file is the last part of a creation or replacement: the wait for the verdict of the new instance's probes.
//
// The wait only decides when and how the operation ends. Next chooses the same steps as it would in the Proxy's workflow.

const (
	// probeMargin is added to wire.Claim.VerdictWithin. It allows for the election of another prober.
	probeMargin = 3 * time.Minute
	// reportDelay postpones the search attribute Reason=NotProbed. Most first probes pass sooner, and a report costs a
	// signal, two workflow tasks and a write to Temporal's visibility store.
	reportDelay = 20 * time.Second
)

// probeWait is an operation's wait for the first verdict on an instance.
type probeWait struct {
	Instance wire.Entry `json:"instance"`
	// Since is when the instance's address was published.
	Since time.Time `json:"since"`
}

// startProbeWait begins the wait if op is a creation or replacement whose instance is running.
func (s *State) startProbeWait(op *operation.Record, want wire.Claim, next Step, outcomeOf ending, now time.Time) {
	if s.Operations.Probe != nil || op.Type == wire.WorkflowProxyDelete {
		return
	}

	if outcomeOf(op, s, want, next).Status == operation.Completed {
		s.Operations.Probe = &probeWait{Instance: s.Ledger[0].Entry, Since: now}
	}
}

// probeWaitEnds is operationEnds for an operation that waits for a verdict.
func (r *run) probeWaitEnds(ctx workflow.Context, next Step) bool {
	wait := r.state.Operations.Probe
	now := workflow.Now(ctx)

	// The instance was created. Even if its probes fail, the next operation is not a retry of this one.
	r.op.Failure = ""

	r.outcome = outcomeOfProbeWait(r.op, &r.state, r.claimed, next, now)
	if r.outcome.Status != "" {
		r.state.Operations.Probe = nil

		return true
	}

	wakeAt := wait.Since.Add(reportDelay)
	early := now.Before(wakeAt)

	if !early {
		wakeAt = wait.deadline(r.claimed)
	}

	if r.probeTimer == nil || r.probeTimer.IsReady() {
		r.probeTimer = workflow.NewTimerWithOptions(ctx, wakeAt.Sub(now), workflow.TimerOptions{Summary: "wait for the first probe"})
	}

	progress := progressOf(r.state.Stored)
	if postponed := early && progress.Reason == wire.ReasonNotProbed; !postponed && !isBookkeeping(next) {
		r.op.Report(ctx, progress)
	}

	return false
}

func (w *probeWait) deadline(want wire.Claim) time.Time {
	return w.Since.Add(want.VerdictWithin + probeMargin)
}

// outcomeOfProbeWait returns how the wait ends before the next step, or the zero value if the operation runs that step.
func outcomeOfProbeWait(op *operation.Record, s *State, want wire.Claim, next Step, now time.Time) operation.Outcome {
	if op.Displaced {
		return outcomeOf(op, s, want, next, "")
	}

	// A verdict ends the operation once the status has it. After a failed probe, a Get comes first.
	obstacle := s.probeObstacle(want, now)
	if obstacle == "" && (next.Kind == Publish || s.precedesStatus(next)) {
		return operation.Outcome{}
	}

	instance := s.Operations.Probe.Instance
	h := cmp.Or(s.healthOf(instance.Incarnation), &wire.Health{Inconclusive: true})
	result := strings.TrimSuffix(h.Reason()+": "+truncateMessage(h.Message), ": ")
	running := "running at the new address " + addressOf(s.Stored)

	switch {
	case s.HealthPredatesStart && h.Healthy: // the prober reports only changes
		obstacle = "it last passed a probe before it was started again"
	case s.HealthPredatesStart && obstacle == "":
	case h.Healthy:
		return operation.Done(running + "; it passed a probe")
	case !h.Inconclusive:
		return operation.Outcome{Status: operation.Failed, Message: "the instance at " + addressOf(s.Stored) + " is Unhealthy: " + result}
	case h.Undecidable():
		obstacle = result
	}

	if rec := s.find(instance); rec != nil && rec.down() {
		cause := strings.TrimSuffix(rec.Seen.State+": "+rec.Seen.Message, ": ")

		return operation.Outcome{Status: operation.Failed, Message: "the instance has passed no probe, and is " + cause}
	}

	if obstacle == "" {
		return operation.Outcome{}
	}

	return operation.Done(running + "; no probe verdict: " + obstacle)
}

// probeObstacle returns why the operation can wait no longer, or "". That is also the case if the next steps are the work
// of another operation, or lead to one.
func (s *State) probeObstacle(want wire.Claim, now time.Time) string {
	wait := s.Operations.Probe

	switch {
	case want.ClusterID != s.ClusterID:
		return "the worker is connected to another cluster"
	case want.Gone, want.Deleting:
		return "the Proxy was deleted"
	case want.Paused:
		return "the Proxy is paused"
	case want.External:
		return "the Proxy's mode changed"
	}

	v := decide(*s, want, now)

	switch {
	case v.step.Kind == RequestReplacement:
		return "its address is banned"
	case v.step.Kind == AwaitTurn, v.step.Kind == AddEntry, v.step.Kind == RemoveEntry, s.needsOperation(v.step), !s.serving(s.find(wait.Instance)):
		return strings.TrimSuffix("another operation is due: "+v.msg.text, ": ")
	case !now.Before(wait.deadline(want)):
		return "none arrived within " + wait.deadline(want).Sub(wait.Since).String()
	}

	return ""
}

// down reports whether the provider has last reported the instance as stopped, halted or missing.
func (r *Record) down() bool {
	return r.Seen.State == wire.StateStopped || r.Seen.State == wire.StateHalted || r.Seen.State == wire.StateGone
}
