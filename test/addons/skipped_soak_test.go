//go:build soak

package addons_test

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakSkippedObjects has further variants of finishesRollbackDespiteManualSync.
func TestSoakSkippedObjects(t *testing.T) {
	parallelUnlessLong(t)

	startReleases(ownEnv(t)).playAlone(map[string]func(operator){
		"approved":  leavesApprovedPlanAlone,
		"broken":    leavesBrokenDefinitionAlone,
		"looked-up": leavesLookedUpObjectAlone,
		"later":     stopsFinishingWithManualSync,
		"many":      clearsTruncatedList,
		"pruned":    finishesRollbackAfterItsPrunes,
		"requested": finishesOnlyWhatWasApproved,
		"undone":    leavesUndoneEditAlone,
	})
}

// leavesApprovedPlanAlone approves the upgrade again while a dependency is missing. Restoring an object would change
// the plan, and so void the approval.
func leavesApprovedPlanAlone(o operator) {
	o.installMigrations("migrated")
	o.upgradeMigrations("unhealthy", "migrated")
	o.awaitRolledBack()

	waiting := o.edit(`{"spec":{"remediation":null,"dependsOn":[{"name":"missing"}]}}`, addons.PhasePending)
	o.edit(fmt.Sprintf(`{"spec":{"approve":%q}}`, waiting.Plan.Hash), addons.PhasePending)
	o.liftOneWayPolicy()
	o.healAll()

	o.edit(`{"spec":{"dependsOn":null}}`, addons.PhaseSynced)
	o.wantEqual("the version", o.migrations("migrated"), "2")
}

// stopsFinishingWithManualSync sets manualSync after the rollback, as someone does who wants no further writes.
func stopsFinishingWithManualSync(o operator) {
	o.installMigrations("migrated")
	o.edit(`{"spec":{"manualSync":false}}`, addons.PhaseSynced)
	o.patchAddon(fmt.Sprintf(`{"spec":{"values":%q}}`, migrationValues("unhealthy", 2, []string{"migrated"})))
	o.awaitRolledBack()

	o.edit(`{"spec":{"manualSync":true}}`, addons.PhaseOutOfSync)
	o.liftOneWayPolicy()
	o.healAll()
	o.wantEqual("the version", o.migrations("migrated"), "2")
}

func leavesBrokenDefinitionAlone(o operator) {
	o.installMigrations("migrated")
	o.upgradeMigrations("unhealthy", "migrated")
	o.awaitRolledBack()

	o.edit(`{"spec":{"values":"v: [typo"}}`, addons.PhaseError)
	o.liftOneWayPolicy()
	o.healAll()
	o.wantEqual("the version", o.migrations("migrated"), "2")
}

// leavesUndoneEditAlone edits a skipped object twice, so that it has the upgrade's content again.
func leavesUndoneEditAlone(o operator) {
	o.installMigrations("migrated")
	o.upgradeMigrations("unhealthy", "migrated")
	o.awaitRolledBack()

	o.liftOneWayPolicy()
	o.kubectl("patch", "configmap", "migrated", "-p", `{"data":{"version":"1"}}`)
	o.kubectl("patch", "configmap", "migrated", "-p", `{"data":{"version":"2"}}`)

	o.healAll()
	o.wantEqual("the version", o.migrations("migrated"), "2")
}

func leavesLookedUpObjectAlone(o operator) {
	values := func(v string, version int) string {
		return strings.Replace(migrationValues(v, version, []string{"migrated"}), "{", "{lookUp: migrated, ", 1)
	}

	spec := o.chart("one-way", values("a", 1))
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.installOneWay(spec)

	o.edit(fmt.Sprintf(`{"spec":{"manualSync":true,"values":%q}}`, values("unhealthy", 2)), addons.PhaseOutOfSync)
	o.cli("sync")
	o.awaitRolledBack()

	o.liftOneWayPolicy()
	o.healAll()
	o.wantEqual("the version", o.migrations("migrated"), "2")
}

func clearsTruncatedList(o operator) {
	var names []string
	for i := range 20 {
		names = append(names, fmt.Sprint("migration-", i))
	}

	o.installMigrations(append(names, "migrated")...)
	o.upgradeMigrations("unhealthy", append(names, "migrated")...)
	o.contains(o.awaitRolledBack().Rollback.Unrestored, "…")
	o.liftOneWayPolicy()

	s := o.sweepUntil("the message has no exception", func(s addons.AddonStatus) bool { return !strings.Contains(s.Message, "except") })
	o.wantEqual("unrestored and the warning", s.Rollback.Unrestored+s.Warning, "")
}

// liftOneWayPolicy returns once the ConfigMap migrated can go back.
func (o operator) liftOneWayPolicy() {
	o.kubectl("delete", "validatingadmissionpolicybinding", "one-way")
	eventually.Within(o, "the policy is lifted", timeout, func() bool {
		_, err := o.kubectlOutput("delete", "configmap", "migrated", "--dry-run=server")

		return err == nil
	})
}

// healAll reports drift in all objects, and returns once the workflow has handled that. It heals before it reconciles.
func (o operator) healAll() {
	a := o.addon()
	o.must(o.client.Get(o.Context(), client.ObjectKeyFromObject(a), a))

	id := wire.AddonID(wire.AddonRef{Name: a.Name, UID: string(a.UID)})
	o.must(o.dialTemporal().SignalWorkflow(o.Context(), id, "", wire.SignalChanged, wire.AddonDrift{Objects: []string{wire.AllObjects}}))
	o.refresh(a.Status.Phase)
}

// finishesOnlyWhatWasApproved requests a rollback whose plan skips one ConfigMap, and whose write of another is refused.
func finishesOnlyWhatWasApproved(o operator) {
	o.installMigrations("migrated")
	o.upgradeMigrations("b", "migrated")
	o.awaitUpgrade(2)

	o.kubectl("apply", "-f", "testdata/refused-writes.yaml")
	eventually.Within(o, "the policy is enforced", timeout, func() bool {
		_, err := o.kubectlOutput("annotate", "configmap", "app", "--overwrite", "probe=true")

		return err != nil
	})

	o.cli("rollback", "--to-revision", "1", "--yes")
	o.wantEqual("unrestored", o.awaitRolledBack().Rollback.Unrestored, o.configMaps("app", "migrated"))

	// The policy that the plan saw is lifted first, so that the sweep that restores app could restore both.
	o.liftOneWayPolicy()
	o.kubectl("delete", "validatingadmissionpolicybinding", "refused-writes")
	o.sweepUntil("only the approved write is made", func(s addons.AddonStatus) bool { return s.Rollback.Unrestored == o.configMaps("migrated") })
	o.wantEqual("the objects", o.app()+" "+o.migrations("migrated"), "a 2")
}

// finishesRollbackAfterItsPrunes lifts the policy only after the sync that deletes the upgrade's configuration, which
// stores a new inventory.
func finishesRollbackAfterItsPrunes(o operator) {
	values := func(v string, version int) string {
		workload := fmt.Sprintf(`[{apiVersion: v1, kind: ConfigMap, metadata: {name: config-%d}},
  {apiVersion: apps/v1, kind: Deployment, metadata: {name: idle}, spec: {replicas: 0, selector: {matchLabels: {app: idle}},
   template: {metadata: {labels: {app: idle}}, spec: {containers: [{name: c, image: example.test/c, envFrom: [{configMapRef: {name: config-%[1]d}}]}]}}}}, `, version)

		return strings.Replace(migrationValues(v, version, []string{"migrated"}), "[", workload, 1)
	}

	observe := func() {
		generation := o.field("Deployment.v1.apps", "idle", "metadata", "generation")
		o.kubectl("patch", "deployment", "idle", "--subresource=status", "-p", `{"status":{"observedGeneration":`+generation+`}}`)
	}

	spec := o.chart("one-way", values("a", 1))
	spec.Remediation = &addons.Remediation{Rollback: true, Timeout: "1s"}
	o.allowOneWayChanges()
	o.install(spec)
	o.bindClaim("data")
	observe()
	o.await("the release is healthy", func(s addons.AddonStatus) bool { return s.LastHealthy() == 1 })

	o.edit(fmt.Sprintf(`{"spec":{"manualSync":true,"values":%q}}`, values("unhealthy", 2)), addons.PhaseOutOfSync)
	o.cli("sync")
	o.awaitRolledBack()

	if o.version("ConfigMap.v1.", "config-2") == "absent" {
		o.Fatal("config-2 is deleted, want its prune to wait for the rollout")
	}

	observe()
	o.sweepUntil("the prune has run", func(s addons.AddonStatus) bool {
		return s.Sync == nil && o.version("ConfigMap.v1.", "config-2") == "absent"
	})

	o.kubectl("delete", "validatingadmissionpolicybinding", "one-way")
	o.sweepUntil("the rollback is finished", func(s addons.AddonStatus) bool { return s.Rollback.Unrestored == "" })
	o.wantEqual("the version", o.migrations("migrated"), "1")
}
