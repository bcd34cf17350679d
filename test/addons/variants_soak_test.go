//go:build soak

package addons_test

import (
	"testing"

	"example.com/fairlead/deploy/local/localtest"
)

// TestSoakAddonVariants runs further variants of the gate's scenarios. Each comment names the one that the gate has.
func TestSoakAddonVariants(t *testing.T) {
	parallelUnlessLong(t)

	e := ownEnv(t)
	e.start(localtest.Fairlead(t))
	e.runAlone(map[string]func(env){
		"argo-flux-keep":  retainsAnnotatedObjects,          // TestReleases/protection
		"confined":        confinesEveryStep,                // teams
		"helm-role":       needsOnlyHelmsPermissions,        // teams
		"postponed-prune": resumesPostponedPrunes,           // sequences
		"team-deleted":    uninstallsAfterTheTeamsNamespace, // teams
	})
	e.runDisruptiveCases(map[string]func(env){
		"broken-api-blocks-its-own-removal": prunesBrokenAPI,           // own-webhook-blocks-fix
		"go-back-repo-down":                 returnsToCachedVersion,    // TestReleases/rollback
		"helm-4-chart":                      statesHelmVersion,         // chart-in-git
		"lfs-pointer-applied":               rejectsLFSPointer,         // flux-layout
		"lookup-beside-random-stale":        holdsUncertainRandomValue, // rotated-password-reverted
		"sops-ciphertext-applied":           rejectsSOPSCiphertext,     // flux-layout
	})
	e.runCases(map[string]func(env){
		"added-by-hand":                      warnsOfAdditions,            // TestReleases/additions
		"env-edited-to-value":                healsSwappedUnionMembers,    // drift
		"grown-volume-stops-healing":         skipsRefusedObject,          // drift
		"hotfix-outlives-its-removal":        removesDroppedHotfix,        // drift
		"ignored-field-lands-on-other-entry": ignoresEntriesByKey,         // ignore-rule-matches-nothing
		"nodeport-rename":                    deletesBlockerFirst,         // replace-deletes-then-refused
		"unread-file-is-pruned":              holdsPruneBesideUnreadFiles, // downgrade-strips-cr-fields
		"webhook-reopened":                   leavesInstallOnlyField,      // drift
	})
	e.runInParallel(map[string]func(env){
		"adoption":         summarizesCleanAdoption,        // helm-is-upgrade
		"conflict":         backsOffFromConflict,           // drift
		"manual-drift":     reportsDriftWhenManual,         // drift
		"merge-keys":       healsMergeKeys,                 // drift
		"recreated":        keepsPasswordsOfRecreatedAddon, // TestReleases/git
		"regenerated":      warnsOfRegeneratedSecrets,      // rotated-password-reverted
		"shared-namespace": sharesNamespace,                // shared-crd
		"warnings":         warnsOfSloppyCharts,            // chart-in-git
	})
}

// TestSoakReleaseVariants runs further variants of the scenarios of TestReleases. Each comment names the one that it has.
func TestSoakReleaseVariants(t *testing.T) {
	parallelUnlessLong(t)

	o := startReleases(ownEnv(t))
	o.installGitOpsCRDs()
	o.playAlone(map[string]func(operator){"hand-over": handsOverSafely}) // import
	together(t, map[string]func(operator){
		"becomes-hook":   keepsObjectThatBecomesHook,       // failed-hook
		"failed-helm":    blocksFailedHelmRelease,          // import
		"folder":         rollsBackFolder,                  // rollback
		"forbidden-test": failsForbiddenTest,               // tests
		"lost-inventory": refusesUninstallWithoutInventory, // dependents
		"lost-objects":   reportsRecreatedObjects,          // protection
		"namespace":      reinstallsDeletedNamespace,       // git
		"no-history":     gatesLabelledObjects,             // git
		"one-way-auto":   remediatesPastOneWayChanges,      // failed-hook
		"orphans":        adoptsHelmOrphans,                // import
		"recreated":      resumesRecreatedAddon,            // git
		"rename":         gatesRenamedRelease,              // range
		"renamed":        continuesRenamedRelease,          // renamed-in-git
		"revert":         revertsWithHooks,                 // git
		"rollout":        prunesAfterRollout,               // health
		"unhealthy":      remediatesUnhealthyUpgrade,       // failed-hook
		"waits":          healsWhileAChangeWaits,           // dependents
	}, o.play)
}
