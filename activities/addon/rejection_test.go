package addon

import (
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestADependencysChangeDoesNotHideARejection(t *testing.T) {
	for cause, want := range map[addons.HoldCause]string{addons.HoldRejected: "", addons.HoldStalled: "waits for db", "": "waits for db"} {
		hold := wire.AddonHold{Reason: string(addons.HoldFollow), Cause: string(cause)}
		p := withRejectionFirst(wire.AddonPreview{Waits: "waits for cache", WaitsForChange: "waits for db", Holds: wire.AddonHolds{Follow: hold}})

		if p.WaitsForChange != want || p.Waits != "waits for cache" {
			t.Errorf("cause %q: WaitsForChange = %q and Waits = %q, want %q and no change", cause, p.WaitsForChange, p.Waits, want)
		}
	}
}
