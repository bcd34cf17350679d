package proxy

import (
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

// CreateProxy is the workflow that gives a Managed proxy a running instance. It starts when the Proxy has none, or when
// its instance is halted. Workflow has then chosen a zone or host (placement.go). The steps are:
//
//  1. Publish records the instance in the ledger, before it can exist.
//  2. Prepare sets up what the provider needs, such as an image.
//  3. Create calls the provider.
//  4. Settle waits until the instance runs.
//  5. Publish writes its address.
func CreateProxy(ctx workflow.Context, in operation.Handover[handover]) (operation.Handover[handover], error) {
	return operate(ctx, in, outcomeOfCreation)
}

func describeCreation(instance *Record) (op operation.Record, reason string) {
	op = operation.Record{Type: wire.WorkflowProxyCreate, Summary: "Create"}

	if instance.Seen.State == wire.StateHalted {
		return op, "the instance is halted, and is started again"
	}

	return op, "the Proxy has no running instance"
}

// outcomeOfCreation completes a creation once the status has the address of a running instance, and no other instance is
// left. It does not wait for the first probe.
func outcomeOfCreation(op *operation.Record, s *State, want wire.Claim, next Step) operation.Outcome {
	if len(s.Ledger) != 1 || s.Stored.Host == "" || s.Ledger[0].Fresh || !s.serving(&s.Ledger[0]) {
		return outcomeOf(op, s, want, next, "")
	}

	return outcomeOf(op, s, want, next, "running at the new address "+addressOf(s.Stored))
}

func decideCreate(s State, want wire.Claim, cur *Record, now time.Time) decision {
	v := decision{wire.PhaseProvisioning, wire.ReasonProvisioning, s.message(msgCreating, cur.Name, location(cur.Entry)), step(s, Create, cur)}

	v.step.Movable = s.movable(want, cur)
	if prepared := cur.Prepared && cur.PreparedWith == want.ProviderConfig; want.Prepare && !prepared && s.has(preparesPlaces) {
		v.step.Kind = Prepare
	}

	if last := s.rejectionAt(cur.Place); !last.RetryAt.IsZero() { // Keep showing the error during a retry.
		v = last.explain(v)
	}

	if s.serving(cur) { // the Create adopts or restarts an instance that is in service
		v.phase = healthPhase(s.healthOf(cur.Incarnation))
	}

	if cur.AttemptUntil.Sub(now) < window(v.step.Quiet) {
		return decision{step: Step{Kind: Enter, Entry: withAttemptDeadline(cur.Entry, v.step.Quiet, now)}}
	}

	return v
}
