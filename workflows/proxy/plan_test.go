package proxy

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/temporal/wire"
)

func TestNext(t *testing.T) {
	fresh := func(r *Record) { r.Fresh, r.AttemptUntil = true, now.Add(createWindow+wire.AttemptSlack) }
	deleting := func(r *Record) { r.Deleting = true }
	elsewhere := func(r *Record) { r.Provider = "old" }
	failure := func(kind string) func(*State, *wire.Claim) {
		return func(s *State, _ *wire.Claim) { s.LastFailure = &CallFailure{Type: kind, Message: "why"} }
	}
	tests := []struct {
		name string
		in   *world
		want StepKind
		// phase and reason are expected in the status of a Publish step.
		phase, reason string
		quiet         bool
	}{
		{name: "a new object gets a ledger entry first", in: newProxyWorld(), want: AddEntry},
		{name: "the entry is published before Create", in: newProxyWorld().withInstance("", fresh), want: Publish, phase: wire.PhaseProvisioning, reason: wire.ReasonProvisioning},
		{name: "a published entry is created", in: newProxyWorld().withInstance("", fresh).published(), want: Create},
		{name: "a Create whose window is used up is entered again", in: newProxyWorld().withInstance("", fresh, func(r *Record) { r.AttemptUntil = now.Add(time.Minute) }).published(), want: AddEntry},
		{name: "a booting instance is waited for", in: newProxyWorld().withInstance(wire.StateProvisioning).published(), want: AwaitInstance},
		{name: "an instance in an unknown state is waited for", in: newProxyWorld().withInstance(wire.StateUnknown).published(), want: AwaitInstance},
		{name: "a running instance is published as created", in: newProxyWorld().withInstance(wire.StateRunning), want: Publish, phase: wire.PhaseProvisioning, reason: wire.ReasonCreated},
		{name: "a running instance without a verdict is parked", in: newProxyWorld().withInstance(wire.StateRunning).published(), want: AwaitSignal},
		{name: "a healthy instance is Ready", in: newProxyWorld().withInstance(wire.StateRunning).healthy(true), want: Publish, phase: wire.PhaseReady, reason: wire.ReasonCreated},
		{name: "an unhealthy instance is Unhealthy", in: newProxyWorld().withInstance(wire.StateRunning).healthy(false), want: Publish, phase: wire.PhaseUnhealthy, reason: wire.ReasonCreated},
		{name: "an observed signal triggers a Get", in: newProxyWorld().withInstance(wire.StateRunning).published().with(func(s *State, _ *wire.Claim) { s.Recheck = true }), want: Get},
		{name: "a restarted workflow gets the instance's state", in: newProxyWorld().withInstance(""), want: Get},
		{name: "a stopped instance is deleted", in: newProxyWorld().withInstance(wire.StateStopped).published(), want: Delete},
		{name: "a stopped instance is reported as Replacing", in: newProxyWorld().withInstance(wire.StateStopped), want: Publish, phase: wire.PhaseReplacing, reason: wire.ReasonReplacing},
		{name: "a deleted instance is waited for until gone", in: newProxyWorld().withInstance(wire.StateStopped, deleting).published(), want: AwaitDeletion},
		{name: "a halted instance is started by Create", in: newProxyWorld().withInstance(wire.StateHalted), want: AddEntry},
		{name: "a vanished instance is confirmed gone before the next", in: newProxyWorld().withInstance(wire.StateGone).published(), want: AwaitDeletion},
		{name: "a missing instance with an attempt pending is created again", in: newProxyWorld().withInstance(wire.StateGone, func(r *Record) { r.AttemptUntil = now.Add(time.Minute) }), want: AddEntry},
		{name: "another hash replaces", in: newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Hash = "v1:bb" }).published(), want: Delete},
		{name: "a hash of another version is adopted", in: newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Hash = "v0:bb" }), want: AddEntry},
		{name: "no hash is adopted", in: newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Hash = "" }), want: AddEntry},
		{name: "the replace annotation replaces", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Replace = "now" }).published(), want: Delete},
		{name: "a replace annotation that was handled does nothing", in: newProxyWorld().withInstance(wire.StateRunning).with(func(s *State, c *wire.Claim) { c.Replace, s.ReplaceSeen = "now", "now" }).published(), want: AwaitSignal},
		{name: "an instance at the old provider is deleted before the new one is created", in: newProxyWorld().withInstance(wire.StateRunning, elsewhere).published(), want: Delete},
		{name: "an instance at a place that is no longer allowed is deleted", in: newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Place = "z9" }).published(), want: Delete},
		{name: "quota waits", in: newProxyWorld().withInstance("", fresh, func(r *Record) { r.AttemptUntil = now.Add(quietWindow + wire.AttemptSlack) }).with(failure(wire.FailureQuota)), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonQuota},
		{name: "a quota error is retried quietly", in: newProxyWorld().withInstance("", fresh, func(r *Record) { r.AttemptUntil = now.Add(quietWindow + wire.AttemptSlack) }).with(failure(wire.FailureQuota)).published(), want: Create, quiet: true},
		{name: "a quiet Create needs a longer window in the ledger", in: newProxyWorld().withInstance("", fresh).with(failure(wire.FailureQuota)), want: AddEntry},
		{name: "no worker waits", in: newProxyWorld().withInstance(wire.StateStopped).with(failure(wire.FailureProviderUnavailable)), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonUnavailable},
		{name: "a transient failure is reported", in: newProxyWorld().withInstance(wire.StateProvisioning).with(failure(wire.FailureTransient)), want: Publish, phase: wire.PhaseProvisioning, reason: wire.ReasonTransient},
		{name: "a permanent failure fails", in: newProxyWorld().withInstance("", fresh).with(failure(wire.FailurePermanent)), want: Publish, phase: wire.PhaseFailed, reason: wire.ReasonPermanent},
		{name: "a permanent failure stays", in: newProxyWorld().withInstance("", fresh).with(failure(wire.FailurePermanent)).published(), want: AwaitSignal},
		{name: "a missing Secret fails a proxy that has no instance", in: newProxyWorld().with(func(_ *State, c *wire.Claim) { c.Problem = &wire.Problem{Reason: wire.ReasonCloudInit, Message: "m"} }), want: Publish, phase: wire.PhaseFailed, reason: wire.ReasonCloudInit},
		{name: "a missing Secret keeps a running instance in service", in: newProxyWorld().withInstance(wire.StateRunning).healthy(true).with(func(_ *State, c *wire.Claim) { c.Problem = &wire.Problem{Reason: wire.ReasonCloudInit, Message: "m"} }), want: Publish, phase: wire.PhaseReady, reason: wire.ReasonCloudInit},
		{name: "an unknown provider waits", in: newProxyWorld().with(func(_ *State, c *wire.Claim) { c.Problem = &wire.Problem{Reason: wire.ReasonUnavailable, Message: "m"} }), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonUnavailable},
		{name: "a provider that left the file keeps its running instance in service", in: newProxyWorld().withInstance(wire.StateRunning).healthy(true).published().with(func(_ *State, c *wire.Claim) {
			c.Places, c.Hash, c.Problem = nil, "", &wire.Problem{Reason: wire.ReasonUnavailable, Message: "m"}
		}), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonUnavailable},
		{name: "a Get without a worker is reported", in: newProxyWorld().withInstance("").with(failure(wire.FailureProviderUnavailable)), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonUnavailable},
		{name: "deletion deletes the instance", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Deleting = true }).published(), want: Delete},
		{name: "deletion with an empty ledger releases", in: newProxyWorld().with(func(_ *State, c *wire.Claim) { c.Deleting = true }), want: RemoveFinalizer},
		{name: "skip-cleanup disowns the instance", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Deleting, c.SkipCleanup = true, true }).published(), want: Disown},
		{name: "skip-cleanup needs no provider", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) {
			c.Deleting, c.SkipCleanup, c.Places, c.Problem = true, true, nil, &wire.Problem{Reason: wire.ReasonUnavailable}
		}).published(), want: Disown},
		{name: "skip-cleanup releases after disowning", in: newProxyWorld().withInstance(wire.StateRunning, func(r *Record) { r.Disowned = true }).with(func(_ *State, c *wire.Claim) { c.Deleting, c.SkipCleanup = true, true }), want: RemoveFinalizer},
		{name: "a permanent failure does not latch a deletion", in: newProxyWorld().withInstance(wire.StateRunning).with(failure(wire.FailurePermanent)).with(func(_ *State, c *wire.Claim) { c.Deleting = true }).published(), want: Delete, quiet: true},
		{name: "deletion goes on while paused", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Deleting, c.Paused = true, true }).published(), want: Delete},
		{name: "paused creates nothing", in: newProxyWorld().with(func(_ *State, c *wire.Claim) { c.Paused = true }), want: Publish, phase: wire.PhasePending, reason: wire.ReasonPaused},
		{name: "paused still reports health", in: newProxyWorld().withInstance(wire.StateRunning).healthy(false).with(func(_ *State, c *wire.Claim) { c.Paused = true }), want: Publish, phase: wire.PhaseUnhealthy, reason: wire.ReasonPaused},
		{name: "a deleted object ends the workflow", in: newProxyWorld().with(func(_ *State, c *wire.Claim) { c.Gone = true }), want: End},
		{name: "an object whose finalizer was stripped leaves its instance to the orphan sweep and its kill budget", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Gone = true }), want: End},
		{name: "another cluster where the object is not there changes nothing", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.Gone, c.ClusterID = true, "c2" }), want: AwaitSignal},
		{name: "another cluster with the same object is reported", in: newProxyWorld().withInstance(wire.StateRunning).with(func(_ *State, c *wire.Claim) { c.ClusterID = "c2" }), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonWrongCluster},
		{name: "an External proxy is published with its endpoint", in: external(), want: Publish, phase: wire.PhaseProvisioning, reason: wire.ReasonExternal},
		{name: "an External proxy is parked", in: external().published(), want: AwaitSignal},
		{name: "a proxy that became External reports a failing Delete", in: external().withInstance(wire.StateRunning).published().with(failure(wire.FailureTransient)), want: Publish, phase: wire.PhaseReplacing, reason: wire.ReasonTransient},
		{name: "a proxy that became External loses its instance", in: external().withInstance(wire.StateRunning).published(), want: Delete},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := Next(tt.in.state, tt.in.claim, now)
			if got.Kind != tt.want || got.Quiet != tt.quiet {
				t.Fatalf("step = %s (quiet %v), want %s (quiet %v)\n%+v", got.Kind, got.Quiet, tt.want, tt.quiet, got)
			}
			if got.Kind != Publish {
				return
			}
			reason := condition(got.Status.Conditions, wire.ConditionProvisioned).Reason
			if diff := cmp.Diff([]string{tt.phase, tt.reason}, []string{got.Status.Phase, reason}); diff != "" {
				t.Errorf("phase and reason (-want +got):\n%s", diff)
			}
			if got.Status.Sequence != tt.in.state.Stored.Sequence+1 {
				t.Errorf("sequence = %d after %d", got.Status.Sequence, tt.in.state.Stored.Sequence)
			}
		})
	}
}

// If no Create was sent under the entry's current deadline, a deletion need not wait for that deadline.
func TestDeletionDoesNotWaitForUnsentCreate(t *testing.T) {
	for _, sent := range []bool{false, true} { // whether a Create was sent under an earlier deadline
		w := newProxyWorld().withInstance("", func(r *Record) { r.Fresh, r.Sent, r.AttemptUntil = true, sent, now.Add(24*time.Hour) }).with(func(_ *State, c *wire.Claim) { c.Deleting = true }).published()
		if got := Next(w.state, w.claim, now); got.Kind != Delete || !got.Entry.AttemptUntil.IsZero() {
			t.Errorf("sent before %v: step = %+v, want Delete without an attempt to wait for", sent, got)
		}
		lost := now.Add(time.Minute)
		w.state.Ledger[0].LostUntil = lost
		if got := Next(w.state, w.claim, now); got.Kind != Delete || !got.Entry.AttemptUntil.Equal(lost) {
			t.Errorf("sent before %v: step = %+v, want a Delete that waits for the lost attempt", sent, got)
		}
	}
}

// A terminated workflow may leave a Create running. Its successor must wait for that attempt before it
// considers the instance gone.
func TestLostAttempt(t *testing.T) {
	lost := now.Add(time.Minute)
	var s State
	claim := newProxyWorld().claim
	claim.Stored = wire.ProxyStatus{Sequence: 1, Ledger: []wire.Entry{{Provider: "p", Name: "proxy-x", Incarnation: 1, Hash: "v1:aa", AttemptUntil: lost}}}
	s.merge(claim, now)
	s.Ledger[0].observe(wire.Instance{State: wire.StateGone})
	step := Next(s, claim, now)
	if step.Kind != AddEntry {
		t.Fatalf("step = %+v, want Enter for another Create", step)
	}
	s.enter(step.Entry, claim)
	claim.Deleting = true
	for step = Next(s, claim, now); step.Kind == Publish; step = Next(s, claim, now) {
		s.Stored = step.Status
	}
	if step.Kind != Delete || step.Entry.AttemptUntil.Before(lost) {
		t.Errorf("step = %+v, want a Delete that waits for the lost attempt", step)
	}
}
