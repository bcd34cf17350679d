package addon

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"example.com/fairlead/temporal/wire"
)

func TestHealthCheckWithoutAResultStartsNoRollback(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.content, o.claim.Inputs, o.claim.RollbackAfter, o.claim.LastHealthy = "v2", "in2", time.Minute, 1
	o.fail = failing(wire.ActivityAddonVerify, wire.FailurePermanent)
	state = o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonError)
	o.fail = nil
	o.runOnce(t, state, nil)
	o.expectPhase(t, wire.AddonSynced)
	if o.live != "v2" {
		t.Errorf("live content = %s, want v2", o.live)
	}
}

func TestTestsGetANewRunAfterAFreeze(t *testing.T) {
	w := installedWorld().withoutChanges()
	w.Test = true
	w.plan.Health.Status = wire.Healthy
	w.plan.Holds.Schedule.Reason = wire.HoldFreeze
	w.State.Stored = wire.AddonStatus{Sequence: 7, Adopted: true, AppliedHash: "v1", Health: w.plan.Health, Tests: wire.AddonTests{Result: wire.TestsPending, Run: 7}}

	w.State.Stored = w.published()
	if _, runs := w.testsDuring(w.AddonClaim, w.job()); runs || w.State.Stored.WaitingFor != wire.HoldFreeze {
		t.Fatalf("the tests run: %t, waitingFor = %q; want a wait for the freeze", runs, w.State.Stored.WaitingFor)
	}

	w.plan.Holds = wire.AddonHolds{}

	w.State.Stored = w.published()
	if _, runs := w.testsDuring(w.AddonClaim, w.job()); !runs || w.State.Stored.Tests.Run != 8 {
		t.Errorf("the tests run: %t, run = %d; want run 8", runs, w.State.Stored.Tests.Run)
	}
}

func TestFailedSyncRecordsTheNoteOfFollowedClusters(t *testing.T) {
	o := newFake()
	o.holds.Note = "staging cannot test it"
	o.apply = func(wire.AddonApplyInput) *wire.AddonApplied { return &wire.AddonApplied{Failed: "refused"} }
	o.runOnce(t, nil, nil)
	if got, want := o.history[0].Message, "staging cannot test it; refused"; got != want {
		t.Errorf("history = %q, want %q", got, want)
	}
}

func TestAnOutageAndALaterDeadlineArePublishedBeforeTheVerdict(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)
	o.content = "v2"
	o.claim.Inputs = "in2"
	o.claim.RollbackAfter = time.Minute
	o.claim.LastHealthy = 1

	var (
		shown []string
		first wire.AddonStatus
	)

	o.verify = func(in wire.AddonVerifyInput) wire.AddonHealth {
		s := o.claim.Stored
		first = cmp.Or(first, s)
		shown = append(shown, fmt.Sprintf("write %d: %s, %s%s, +%ds", s.Sequence-first.Sequence, s.Phase, s.Health.Status, in.Shown.Pods, s.Sync.HealthyBy-first.Sync.HealthyBy))

		return []wire.AddonHealth{
			{Status: "Degraded", Pods: "Failing", PendingUntil: in.Deadline.Unix()},
			{Status: "Progressing", PendingUntil: in.Deadline.Unix() + 40},
			{Status: "Degraded", Passed: true},
		}[len(shown)-1]
	}
	o.runOnce(t, state, wake)
	o.expectPhase(t, wire.AddonSynced)

	want := []string{"write 0: Syncing, Healthy, +0s", "write 1: Syncing, DegradedFailing, +0s", "write 2: Syncing, Progressing, +40s"}
	if !slices.Equal(shown, want) {
		t.Errorf("statuses = %q, want %q", shown, want)
	}

	if got := o.claim.Stored.Health; got != (wire.AddonHealth{Status: "Degraded"}) || !o.history[1].Passed {
		t.Errorf("health = %+v, history = %+v; want Degraded after an upgrade that passed", got, o.history)
	}
}
