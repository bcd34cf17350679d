package proxy

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/temporal/wire"
)

// claimed merges the claim into the state, as the workflow does before it plans.
func (w *world) claimed() *world {
	w.claim.Stored = w.state.Stored
	w.state.merge(w.claim, now)
	return w
}

// gone removes the nth ledger entry, as if the provider had confirmed the deletion of its instance.
func (w *world) gone(n int) *world {
	w.state.drop(w.state.Ledger[n].Entry, now)
	return w
}

func moved(_ *State, c *wire.Claim) { c.Provider, c.Places, c.Inputs = "q", []string{"z1"}, "in2" }

func beingDeleted(_ *State, c *wire.Claim) { c.Deleting, c.Inputs = true, "in3" }

// TestEdits edits or deletes the Proxy at each point of its lifecycle.
func TestEdits(t *testing.T) {
	fresh := func(r *Record) { r.Fresh, r.AttemptUntil = true, now.Add(createWindow+wire.AttemptSlack) }
	waiting := func(r *Record) { r.Fresh, r.AttemptUntil = true, now.Add(quietWindow+wire.AttemptSlack) }
	deleting := func(r *Record) { r.Deleting = true }
	quota := func(s *State, _ *wire.Claim) {
		s.LastFailure = &CallFailure{Type: wire.FailureQuota, Message: "5 of 5"}
	}
	unserved := func(s *State, _ *wire.Claim) {
		s.LastFailure = &CallFailure{Type: wire.FailureProviderUnavailable, Message: "no worker"}
	}
	notInFile := func(_ *State, c *wire.Claim) { c.Unserved = []string{"p"} }
	second := func(r *Record) { r.Provider, r.Incarnation = "old", 2 }
	tests := []struct {
		name          string
		in            *world
		want          StepKind
		phase, reason string // expected in the status of a Publish step
		quiet         bool
	}{
		{name: "an edit during Create publishes Replacing", in: newProxyWorld().withInstance("", fresh).published().with(edited).claimed(), want: Publish, phase: wire.PhaseReplacing, reason: wire.ReasonReplacing},
		{name: "an edit during Create deletes the instance", in: newProxyWorld().withInstance("", fresh).published().with(edited).published(), want: Delete},
		{name: "an edit during boot deletes the instance", in: newProxyWorld().withInstance(wire.StateProvisioning).published().with(edited).published(), want: Delete},
		{name: "an edit during a replacement waits for the deletion", in: newProxyWorld().withInstance(wire.StateRunning, deleting).with(edited).published(), want: AwaitDeletion},
		{name: "a reverted edit does not cancel the deletion", in: newProxyWorld().withInstance(wire.StateRunning, deleting).published(), want: AwaitDeletion},
		{name: "an edit during deletion creates nothing", in: newProxyWorld().withInstance(wire.StateRunning).with(edited).with(beingDeleted).published(), want: Delete},
		{name: "an edit during deletion with an empty ledger releases", in: newProxyWorld().with(edited).with(beingDeleted), want: RemoveFinalizer},
		{name: "an edit ends a quota wait", in: newProxyWorld().withInstance("", waiting).with(quota).published().with(edited).claimed(), want: Publish, phase: wire.PhaseReplacing, reason: wire.ReasonReplacing},
		{name: "an edit during a quota wait deletes the entry's instance", in: newProxyWorld().withInstance("", waiting).with(quota).published().with(edited).claimed().published(), want: Delete},
		{name: "an edit during a quota wait then adds a new entry", in: newProxyWorld().withInstance("", waiting).with(quota).published().with(edited).claimed().gone(0), want: AddEntry},
		{name: "a provider edit during a quota wait deletes", in: newProxyWorld().withInstance("", waiting).with(quota).published().with(moved).claimed().published(), want: Delete},
		{name: "deletion during a quota wait", in: newProxyWorld().withInstance("", waiting).with(quota).published().with(beingDeleted).claimed().published(), want: Delete},
		{name: "a provider edit deletes the old instance first", in: newProxyWorld().withInstance(wire.StateRunning, deleting).with(moved).published(), want: AwaitDeletion},
		{name: "a provider edit then uses the new place", in: newProxyWorld().withInstance(wire.StateRunning).with(moved).gone(0), want: AddEntry},
		{name: "a rotated Secret replaces the instance", in: newProxyWorld().withInstance(wire.StateRunning).healthy(true).published().with(edited).published(), want: Delete},
		{name: "from External to Managed", in: external().healthy(true).published().with(func(_ *State, c *wire.Claim) { *c = newProxyWorld().claim; c.Inputs = "in2" }).claimed(), want: AddEntry},
		{name: "deletion of two instances takes the first", in: newProxyWorld().withInstance(wire.StateRunning).withInstance(wire.StateRunning, second).with(beingDeleted).published(), want: Delete},
		{name: "deletion that was accepted is waited for", in: newProxyWorld().withInstance(wire.StateRunning, deleting).with(beingDeleted).published(), want: AwaitDeletion},
		{name: "deletion without a worker is reported", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(unserved), want: Publish, phase: wire.PhaseDeleting, reason: wire.ReasonUnavailable},
		{name: "deletion without a worker is retried quietly", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(unserved).published(), want: Delete, quiet: true},
		{name: "deletion with the creation budget used up", in: newProxyWorld().with(lostAt(1, 2, 3, 4, 5)).with(beingDeleted), want: RemoveFinalizer},
		{name: "deletion in the wrong cluster is reported", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(func(_ *State, c *wire.Claim) { c.ClusterID = "c2" }), want: Publish, phase: wire.PhaseWaiting, reason: wire.ReasonWrongCluster},
		{name: "deletion in the wrong cluster does nothing else", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(func(_ *State, c *wire.Claim) { c.ClusterID = "c2" }).published(), want: AwaitSignal},
		{name: "skip-cleanup releases in the wrong cluster", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(func(_ *State, c *wire.Claim) { c.ClusterID, c.SkipCleanup = "c2", true }), want: RemoveFinalizer},
		{name: "deletion with an unknown provider is reported immediately", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(notInFile), want: Publish, phase: wire.PhaseDeleting, reason: wire.ReasonUnavailable},
		{name: "deletion with an unknown provider is retried quietly", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(notInFile).published(), want: Delete, quiet: true},
		{name: "an accepted deletion is awaited despite an unknown provider", in: newProxyWorld().withInstance(wire.StateRunning, deleting).with(beingDeleted).with(notInFile).published(), want: AwaitDeletion},
		{name: "skip-cleanup does not call an unknown provider", in: newProxyWorld().withInstance(wire.StateRunning).with(beingDeleted).with(notInFile).with(func(_ *State, c *wire.Claim) { c.SkipCleanup = true }), want: RemoveFinalizer},
		{name: "a switch to External drains the instance", in: newProxyWorld().withDrainTimeout().withInstance(wire.StateRunning).healthy(true).published().with(func(_ *State, c *wire.Claim) { *c = external().withDrainTimeout().claim; c.Inputs = "in2" }).claimed(), want: Publish, phase: wire.PhaseDraining, reason: wire.ReasonDraining},
		{name: "a halted instance is started once its entry is published", in: newProxyWorld().withInstance(wire.StateHalted, fresh).published(), want: Create},
		{name: "a busy provider is reported as a transient error", in: newProxyWorld().withInstance("", waiting).with(func(s *State, _ *wire.Claim) { s.LastFailure = &CallFailure{Type: wire.FailureBusy} }), want: Publish, phase: wire.PhaseProvisioning, reason: wire.ReasonTransient},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := Next(tt.in.state, tt.in.claim, now)
			if got.Kind != tt.want || got.Quiet != tt.quiet || got.Status.Phase != tt.phase {
				t.Fatalf("step = %s %s (quiet %v), want %s %s (quiet %v)\n%+v", got.Kind, got.Status.Phase, got.Quiet, tt.want, tt.phase, tt.quiet, got)
			}
			if c := condition(got.Status.Conditions, wire.ConditionProvisioned); c != nil && c.Reason != tt.reason {
				t.Errorf("reason %s, want %s", c.Reason, tt.reason)
			}
		})
	}
}

func TestReplacementUsesEditedSpec(t *testing.T) {
	w := newProxyWorld().withInstance(wire.StateRunning).with(edited).with(moved).gone(0)
	got := Next(w.state, w.claim, now).Entry
	want := wire.Entry{Provider: "q", Place: "z1", Name: "proxy-x", Incarnation: 1, Hash: "v1:bb", AttemptUntil: now.Add(createWindow + wire.AttemptSlack)}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("entry (-want +got):\n%s", diff)
	}
}

func TestExternalProbeResultDoesNotApplyToNewInstance(t *testing.T) {
	w := external().healthy(true)
	w.state.Health.Incarnation = 0
	w.published().with(func(_ *State, c *wire.Claim) { *c = newProxyWorld().claim }).claimed()
	w.state.enter(Next(w.state, w.claim, now).Entry, w.claim)
	got := Next(w.state, w.claim, now).Status
	if got.Host != "" || condition(got.Conditions, wire.ConditionHealthy).Status != wire.Unknown {
		t.Errorf("status = %+v", got)
	}
}
