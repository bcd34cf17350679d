//go:build soak

package addons_test

import (
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakAddonVariants runs further variants of the gate's scenarios. Each comment names the one that the gate has.
func TestSoakAddonVariants(t *testing.T) {
	e := newEnv(t)
	e.start(localtest.Fairlead(t))
	e.runAlone(map[string]func(env){
		"helm-role":    needsOnlyHelmsPermissions,        // confined
		"team-deleted": uninstallsAfterTheTeamsNamespace, // confined
	})
	e.runDisruptiveCases(map[string]func(env){
		"go-back-repo-down":          returnsToCachedVersion,    // TestReleases/rollback
		"lookup-beside-random-stale": holdsUncertainRandomValue, // rotated-password-reverted
		"lfs-pointer-applied":        rejectsLFSPointer,         // sops-ciphertext-applied
	})
	e.runCases(map[string]func(env){
		"env-edited-to-value":                healsSwappedUnionMembers, // drift
		"hotfix-outlives-its-removal":        removesDroppedHotfix,     // drift
		"webhook-reopened":                   leavesInstallOnlyField,   // drift
		"ignored-field-lands-on-other-entry": ignoresEntriesByKey,      // ignore-rule-matches-nothing
	})
	e.runInParallel(map[string]func(env){
		"merge-keys": healsMergeKeys,                 // drift
		"recreated":  keepsPasswordsOfRecreatedAddon, // TestReleases/recreated
	})
}

// TestSoakReleaseVariants runs further variants of the scenarios of TestReleases. Each comment names the one that it has.
func TestSoakReleaseVariants(t *testing.T) {
	run := startReleases(t)
	for name, scenario := range map[string]func(operator){
		"no-history":     gatesLabelledObjects,        // recreated
		"namespace":      reinstallsDeletedNamespace,  // recreated
		"failed-helm":    blocksFailedHelmRelease,     // orphans
		"folder":         rollsBackFolder,             // rollback
		"revert":         revertsWithHooks,            // git
		"unhealthy":      remediatesUnhealthyUpgrade,  // failed-hook
		"one-way-auto":   remediatesPastOneWayChanges, // failed-hook
		"rename":         gatesRenamedRelease,         // range
		"becomes-hook":   keepsObjectThatBecomesHook,  // rollout
		"forbidden-test": failsForbiddenTest,          // tests
	} {
		run(name, true, scenario)
	}
}
