package addon

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// The operation does not publish that health, so the signal would be repeated.
func TestRunningSyncIsSweptButGetsNoHealthSignal(t *testing.T) {
	a := &addons.Addon{Status: addons.AddonStatus{
		Phase: addons.PhaseSyncing, Sync: &addons.SyncProgress{Render: "render"},
		Health: &addons.Health{Status: addons.HealthProgressing}, Sets: &addons.Sets{Inventory: "inventory"},
	}}

	if !sweepable(a) || AwaitsHealth(a) {
		t.Errorf("sweepable = %t, AwaitsHealth = %t; want true and false", sweepable(a), AwaitsHealth(a))
	}
}
