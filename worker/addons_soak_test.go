//go:build soak

package worker_test

import (
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakHangingHookIsCancelledPromptly checks the heartbeat interval, because an activity learns
// of its cancellation from a heartbeat response.
func TestSoakHangingHookIsCancelledPromptly(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(job("first", "pre-install"))
	sync := w.await(o, "the sync runs", func(o *addons.Addon) bool { return o.Status.Operation != "" }).Status.Operation
	var last time.Time
	eventually.Until(t, "two heartbeats arrive within 10 s", func() bool {
		now, err := w.temporal.DescribeWorkflow(t.Context(), sync, "")
		w.must(err)
		for _, a := range now.RawResponse.PendingActivities {
			if a.ActivityType.Name != wire.ActivityAddonHook || a.HeartbeatDetails == nil {
				continue
			}
			before := last
			last = a.LastHeartbeatTime.AsTime()
			return !before.IsZero() && last.After(before) && last.Sub(before) < 10*time.Second
		}
		return false
	})
	w.patch(o, pauses["suspend"][0])
	w.await(o, "it is suspended", func(o *addons.Addon) bool { return o.Status.Phase == addons.PhaseSuspended })
}

func TestSoakRacesWithApprovals(t *testing.T) {
	t.Parallel()
	raceApprovals(t, testutil.PickSize(2, 10), testutil.PickSize(len(writeTimes)*len(foreignPatches), 20))
}

func TestSoakSignalFloodChangesNothing(t *testing.T) {
	sendBadMessages(t, testutil.PickSize(4, 20), testutil.PickSize(25, 50))
}

func TestSoakEveryStatusEditIsRepaired(t *testing.T) { editStatuses(t) }

func TestSoakDeletionDuringEveryHook(t *testing.T) {
	t.Parallel()
	deleteDuringSync(t, map[string]string{"pre-install": "", "post-install": "blue"}, false, true)
}
