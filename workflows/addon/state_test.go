package addon

import (
	"errors"
	"testing"

	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/wire"
)

// The workflow's state holds sync "a", approved by ann, while the Addon has a different status. The sequence
// numbers decide which sync is kept.
func TestMergeKeepsTheNewerSync(t *testing.T) {
	stored := func(sequence int64, sync string) wire.AddonClaim {
		c := wire.AddonClaim{Stored: wire.AddonStatus{Sequence: sequence, Message: "another"}}
		if sync != "" {
			c.Stored.Sync = &wire.AddonSync{ID: sync}
		}
		return c
	}
	for name, test := range map[string]struct {
		claim    wire.AddonClaim
		noSync   bool // the workflow's state starts without a sync
		want     string
		sequence int64
	}{
		"an older status does not replace the sync":  {stored(3, ""), false, "a", 5},
		"an edited status does not replace the sync": {stored(5, "b"), false, "a", 5},
		"a newer status without a sync clears it":    {stored(7, ""), false, "", 7},
		"a newer status replaces the sync":           {stored(7, "b"), false, "b", 7},
		"an older status supplies a missing sync":    {stored(3, "b"), true, "b", 5},
	} {
		t.Run(name, func(t *testing.T) {
			s := State{Version: Version, Stored: wire.AddonStatus{Sequence: 5}, Sync: &wire.AddonSync{ID: "a", Approver: wire.Approver{Name: "ann"}}}
			if test.noSync {
				s.Sync = nil
			}
			s.merge(test.claim)
			got := ""
			if s.Sync != nil {
				got = s.Sync.ID
			}
			if got != test.want || s.Stored.Sequence != test.sequence || s.Stored.Message != "another" {
				t.Errorf("sync %q, stored %+v; want sync %q, sequence %d", got, s.Stored, test.want, test.sequence)
			}
		})
	}
}

func TestNewerPlanVersionWaitsForNewerWorker(t *testing.T) {
	env := environment()
	env.ExecuteWorkflow(Workflow, Input{Addon: ref, Version: Version + 1})
	var panicked *temporal.PanicError // a panic fails the workflow task, not the workflow
	if err := env.GetWorkflowError(); !errors.As(err, &panicked) {
		t.Errorf("it ended with %v", err)
	}
}
