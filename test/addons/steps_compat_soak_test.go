//go:build soak

package addons_test

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

const (
	// upgradeHooks are the Jobs of one upgrade of the chart "interrupted": two pre hooks and a post hook.
	upgradeHooks = "backup migrate notify"
	signalSender = "ada@laptop"
)

// TestSoakCompatUpgradeAtEachStepOfASync upgrades Fairlead once, while each add-on is at another step of a sync from the
// value a to b. Each sync must finish without repeating a hook, whether its workflow is restarted or continues, and the
// next must run in the current plan version.
func TestSoakCompatUpgradeAtEachStepOfASync(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V010).ByDefault(append(compat.Milestones, compat.V0100)...).Run(t, checkStepsFrom)
}

// scenariosFor returns the scenarios for the features that a release has.
func scenariosFor(release compat.Release) map[string]func(*interruptedSync) {
	scenarios := map[string]func(*interruptedSync){
		"idle":             upgradeWhileIdle,
		"approval":         upgradeBeforeApproval,
		"written-approval": upgradeAfterWrittenApproval,
		"unread-signal":    upgradeAfterUnreadSignal,
		"pre-hook":         func(s *interruptedSync) { upgradeDuringHook(s, "migrate") },
		"post-hook":        func(s *interruptedSync) { upgradeDuringHook(s, "notify") },
		"unseen-hook":      upgradeAfterUnseenHook,
		"apply":            upgradeDuringApply,
		"failed-hook":      upgradeAfterFailedHook,
		"refused-write":    upgradeAfterRefusedWrite,
		"suspended":        upgradeWhileSuspended,
	}

	if release.AtLeast(compat.V030) {
		scenarios["health-wait"] = upgradeDuringHealthWait
		scenarios["crash"] = upgradeBeforeRollback
	}

	if release.AtLeast(compat.V040) {
		scenarios["hold"] = upgradeDuringHold
	}

	if release.AtLeast(compat.V0100) {
		maps.Copy(scenarios, pinScenarios)
	}

	return scenarios
}

func checkStepsFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	scenarios := scenariosFor(release)
	address, namespace := localtest.Temporal(t)
	temporal := localtest.DialTemporal(t, address, namespace, func(o *temporalclient.Options) { o.Identity = signalSender })
	root := clusterEnv(t, ownControlPlane(t).Config).withTemporal(address, namespace)
	root.run("kubectl", "apply", "-f", "testdata/releases/interrupted-crd.yaml")
	spec, _ := root.serve("testdata/releases/interrupted")
	stop := root.start(localtest.Program(t, release.Program()))

	installed := newBarrier(len(scenarios))
	stopped := newBarrier(len(scenarios))
	upgraded := newBarrier(len(scenarios))

	var running sync.WaitGroup

	for name, scenario := range byName(scenarios) {
		running.Go(func() {
			s := &interruptedSync{temporal: temporal, release: release, awaitStop: stopped.member(), awaitStart: upgraded.member()}
			awaitInstalls := installed.member()

			t.Run(name, func(t *testing.T) {
				s.env = root.subtest(t, "step-"+name+"-"+string(release))
				s.runHooks()
				s.install(withValues(spec, "v: a"))

				if s.storesReleases() {
					s.await("the install is healthy", func(st addons.AddonStatus) bool { return st.LastHealthy() == 1 })
				}

				// Some steps last only a minute, so all syncs start together.
				awaitInstalls()
				scenario(s)
				s.wantNextEditSynced()
				s.awaitMigration()
				s.remove(false)
			})

			// A subtest that has failed, or is not selected, must not block the others.
			awaitInstalls()
			s.awaitStop()
			s.awaitStart()
		})
	}

	defer running.Wait()

	installed.openAfter(func() {})
	stopped.openAfter(stop)
	upgraded.openAfter(func() { root.start(localtest.Fairlead(t)) })
}

func upgradeWhileIdle(s *interruptedSync) {
	s.setValues("v: b")
	s.upgradeWhen("the sync has finished", inPhase(addons.PhaseSynced))
	s.awaitMigration()
	s.refresh(addons.PhaseSynced)
	s.wantFinished(upgradeHooks)
}

// upgradeBeforeApproval signals as soon as the workflow has been restarted.
func upgradeBeforeApproval(s *interruptedSync) {
	plan := s.stopBeforeApproval()
	s.awaitStart()
	s.awaitMigration()

	plan = s.hashAfterUpgrade(plan)
	s.signalSync(plan)
	s.wantSignalApplied(plan)
}

func upgradeAfterWrittenApproval(s *interruptedSync) {
	plan := s.stopBeforeApproval()
	s.patchAddon(fmt.Sprintf(`{"spec":{"approve":%q}}`, plan))
	s.awaitStart()

	// An approval of another hash applies nothing.
	if current := s.hashAfterUpgrade(plan); current != plan {
		s.wantEqual("hooks before the second approval", s.startedHooks(), "")
		s.patchAddon(fmt.Sprintf(`{"spec":{"approve":%q}}`, current))
		plan = current
	}

	s.wantEqual("the approved plan", s.wantFinished(upgradeHooks).PlanHash, plan)
}

// upgradeAfterUnreadSignal approves while no worker runs. A restart loses the signal, and must say so.
func upgradeAfterUnreadSignal(s *interruptedSync) {
	plan := s.stopBeforeApproval()
	s.signalSync("")
	s.awaitStart()

	if s.release.RestartsAddons() {
		s.awaitMigration()
		s.awaitEvent("SyncRefused", "again")
		s.refresh(addons.PhaseOutOfSync)
		s.wantEqual("hooks after the refusal", s.startedHooks(), "")

		plan = s.hashAfterUpgrade(plan)
		s.signalSync("")
	}

	s.wantSignalApplied(plan)
}

// stopBeforeApproval returns the hash of the plan that waits when the release stops.
func (s *interruptedSync) stopBeforeApproval() (plan string) {
	plan = s.edit(`{"spec":{"values":"v: b","manualSync":true}}`, addons.PhaseOutOfSync).Plan.Hash
	s.stopWhen("the plan waits", inPhase(addons.PhaseOutOfSync))

	return plan
}

// hashAfterUpgrade returns the hash by which a waiting plan is approved. That is the release's own since 0.3.0. The plan of
// an earlier release gets another hash.
func (s *interruptedSync) hashAfterUpgrade(plan string) string {
	if s.release.AtLeast(compat.V030) {
		return plan
	}

	s.awaitMigration()

	return s.refresh(addons.PhaseOutOfSync).Plan.Hash
}

// signalSync approves a plan. Without one, the signal has no payload.
func (s *interruptedSync) signalSync(plan string) {
	var payload any
	if plan != "" {
		payload = map[string]string{"planHash": plan}
	}

	s.must(s.temporal.SignalWorkflow(s.Context(), s.workflowID(), "", wire.SignalSync, payload))
}

func (s *interruptedSync) wantSignalApplied(plan string) {
	entry := s.wantFinished(upgradeHooks)
	s.wantEqual("the approver", entry.Who, signalSender)
	s.wantEqual("the approved plan", entry.PlanHash, plan)
}

// upgradeDuringHold uses a window that opens by itself in 90 to 150 s, so that no edit wakes the workflow.
func upgradeDuringHold(s *interruptedSync) {
	opens := time.Now().UTC().Add(150 * time.Second).Truncate(time.Minute)
	s.patchAddon(fmt.Sprintf(`{"spec":{"values":"v: b","windows":[{"cron":"%d %d * * *","duration":"1h","timeZone":"UTC"}]}}`, opens.Minute(), opens.Hour()))
	s.upgradeWhen("the plan is held", func(st addons.AddonStatus) bool { return st.Hold != nil && st.Hold.Reason == addons.HoldWindow })

	if entry := s.wantFinished(upgradeHooks); entry.At.Time.Before(opens) {
		s.Errorf("the sync ended at %s, before its window opened at %s", entry.At, opens)
	}
}

func upgradeDuringHook(s *interruptedSync, hook string) {
	s.syncUntilHook(hook)
	wantEnded := s.trackOperation(s.temporal, s.release, wire.WorkflowAddonSync)
	s.upgradeWhen("the hook runs", inPhase(addons.PhaseSyncing))
	s.awaitResumedActivity()

	s.stalledHook.Store("")
	s.wantFinished(upgradeHooks)
	wantEnded()
}

// upgradeAfterUnseenHook lets a hook succeed while no worker runs, so that only its Job has the result.
func upgradeAfterUnseenHook(s *interruptedSync) {
	s.syncUntilHook("migrate")
	s.stopWhen("the hook runs", inPhase(addons.PhaseSyncing))

	s.stalledHook.Store("")
	s.kubectl("wait", "--for=condition=Complete", "--timeout="+timeout.String(), "job/migrate")
	s.awaitStart()
	s.wantFinished(upgradeHooks)
}

func upgradeDuringApply(s *interruptedSync) {
	admit := s.blockSecondStore(stallWrite)
	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	eventually.Within(s, "the first Store is written", timeout, func() bool { return s.stores() == "b absent" })
	wantEnded := s.trackOperation(s.temporal, s.release, wire.WorkflowAddonSync)
	s.upgradeWhen("the apply runs", func(st addons.AddonStatus) bool { return st.Phase == addons.PhaseSyncing && s.stores() == "b absent" })

	admit()
	s.wantFinished(upgradeHooks)
	wantEnded()
}

func upgradeDuringHealthWait(s *interruptedSync) {
	s.syncUntilHealthWait("30m")
	wantEnded := s.trackOperation(s.temporal, s.release, wire.WorkflowAddonSync)
	s.upgradeWhen("the sync waits for health", waitsForHealth)
	s.awaitResumedActivity()

	s.setPods("web", 1, 1)
	s.wantFinished(upgradeHooks)
	wantEnded()
}

func upgradeBeforeRollback(s *interruptedSync) {
	s.syncUntilHealthWait("1m")
	s.upgradeWhen("the sync waits for health", waitsForHealth)
	s.awaitMigration()

	st := s.awaitRolledBack()
	s.contains(st.Rollback.Reason, "not healthy within 1m", "Deployment "+s.name+"/web")
	s.wantEqual("releases", releases(st), "1 install Succeeded, 2 upgrade Failed, 3 rollback to 1 Succeeded")

	// The prune may be postponed while another scenario's add-on is changing, and could take the object over.
	if s.version("Deployment.v1.apps", "web") != "absent" {
		s.Logf("the prune is postponed: %s; %s", st.Message, st.Warning)
		s.await("the Deployment is pruned", func(addons.AddonStatus) bool { return s.version("Deployment.v1.apps", "web") == "absent" })
	}

	s.wantEqual("the cluster", s.app()+" "+s.version("Deployment.v1.apps", "web"), "a absent")
	s.wantEqual("hooks", s.startedHooks(), upgradeHooks+" restore")
}

func upgradeAfterFailedHook(s *interruptedSync) {
	s.failingHook.Store("migrate")
	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	s.upgradeWhen("the sync waits for its retry", waitsForRetry)
	s.wantFinished("backup migrate migrate notify")
}

// upgradeAfterRefusedWrite leaves the first Store marked as changing in the inventory. The retry's plan finds it unchanged.
func upgradeAfterRefusedWrite(s *interruptedSync) {
	admit := s.blockSecondStore(refuseWrite)
	s.patchAddon(`{"spec":{"values":"v: b"}}`)
	s.upgradeWhen("the sync waits for its retry", func(st addons.AddonStatus) bool { return waitsForRetry(st) && s.stores() == "b absent" })

	admit()
	s.wantFinished(upgradeHooks)
}

func upgradeWhileSuspended(s *interruptedSync) {
	s.syncUntilHook("migrate")
	s.patchAddon(`{"spec":{"suspend":true}}`)
	s.upgradeWhen("the sync is suspended", inPhase(addons.PhaseSuspended))

	s.stalledHook.Store("")
	s.refresh(addons.PhaseSuspended)
	s.wantEqual("the value while suspended", s.app(), "a")

	s.patchAddon(`{"spec":{"suspend":false}}`)
	s.wantFinished(upgradeHooks)
}

func inPhase(phase addons.Phase) func(addons.AddonStatus) bool {
	return func(st addons.AddonStatus) bool { return st.Phase == phase }
}

func waitsForHealth(st addons.AddonStatus) bool {
	return st.Phase == addons.PhaseSyncing && st.Sync != nil && st.Sync.HealthyBy != nil && st.Rollback == nil
}

func waitsForRetry(st addons.AddonStatus) bool {
	return st.Phase == addons.PhaseError && st.NextTry != nil
}
