package addon

import (
	"testing"

	"example.com/fairlead/temporal/wire"
)

func TestClosedWindowDelaysARetryButNotARunningSync(t *testing.T) {
	for _, test := range []struct {
		name, phase, hold string
		want              StepKind
		waitingFor        string
	}{
		{"a running sync outlasts its window", wire.AddonSyncing, "Window", Apply, ""},
		{"a retry waits for the next window", wire.AddonError, "Window", Publish, "Window"},
		{"a freeze stops even a running sync", wire.AddonSyncing, wire.HoldFreeze, Publish, wire.HoldFreeze},
	} {
		t.Run(test.name, func(t *testing.T) {
			// The sync begins, and is published, before the hold.
			w := installedWorld()
			w.Sync = Next(w.State, w.AddonClaim, now).Sync
			w.State.Stored = Next(w.State, w.AddonClaim, now).Status

			w.State.Stored.Phase = test.phase
			w.Work.Preview.Holds.Schedule.Reason = test.hold

			got := Next(w.State, w.AddonClaim, now)
			if got.Kind != test.want || got.Status.WaitingFor != test.waitingFor {
				t.Errorf("step = %s, waitingFor = %q, want %s and %q", got.Kind, got.Status.WaitingFor, test.want, test.waitingFor)
			}
		})
	}
}
