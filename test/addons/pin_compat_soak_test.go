//go:build soak

package addons_test

import (
	"fmt"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// pinScenarios extend TestSoakCompatUpgradeAtEachStepOfASync to the data that 0.10.0 began to store: the pin in
// status.sync, the change that waits behind it, and Stopped releases.
var pinScenarios = map[string]func(*interruptedSync){
	"pinned":           upgradeBeforeNewerChange,
	"stopped":          upgradeAfterSupersededSync,
	"suspended-health": upgradeDuringSuspendedHealthWait,
}

// upgradeBeforeNewerChange leaves a source that cannot be rendered, so that only the pin can finish the sync.
func upgradeBeforeNewerChange(s *interruptedSync) {
	s.syncUntilHook("migrate")
	s.patchAddon(`{"spec":{"values":"v: [","suspend":true}}`)
	s.upgradeWhen("the pinned sync is suspended", func(st addons.AddonStatus) bool {
		return st.Phase == addons.PhaseSuspended && st.Sync != nil && st.Sync.Render != ""
	})

	s.stalledHook.Store("")
	s.patchAddon(`{"spec":{"suspend":false}}`)
	s.await("the pinned sync finishes", func(st addons.AddonStatus) bool { return st.Sync == nil && st.Phase == addons.PhaseError })
	s.wantEqual("the cluster", s.app()+" "+s.stores(), "b b b")

	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	s.wantFinished(upgradeHooks)
}

func upgradeAfterSupersededSync(s *interruptedSync) {
	const want = "1 install Succeeded, 2 upgrade Stopped, 3 upgrade Succeeded"

	s.syncUntilHealthWait("30m")
	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	s.upgradeWhen("the successor has finished", func(st addons.AddonStatus) bool {
		return st.Phase == addons.PhaseSynced && releases(st) == want
	})

	history := s.current().Status.History
	versions := s.versions(nil)
	st := s.refresh(addons.PhaseSynced)

	s.wantEqual("releases", releases(st), want)
	s.wantEqual("history", fmt.Sprint(st.History), fmt.Sprint(history))
	s.equal("after the upgrade", versions, s.versions(nil))
}

// upgradeDuringSuspendedHealthWait resumes a deadline that was stored without its timeout.
func upgradeDuringSuspendedHealthWait(s *interruptedSync) {
	s.syncUntilHealthWait("30m")
	s.patchAddon(`{"spec":{"suspend":true}}`)
	s.upgradeWhen("the sync is suspended", inPhase(addons.PhaseSuspended))

	deadline := s.current().Status.Sync.HealthyBy
	s.patchAddon(`{"spec":{"suspend":false}}`)
	s.wantEqual("the deadline", s.await("the wait resumes", waitsForHealth).Sync.HealthyBy.String(), deadline.String())

	s.setPods("web", 1, 1)
	s.wantFinished(upgradeHooks)
}
