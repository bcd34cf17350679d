//go:build verify

package syncs_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// findings maps a kind of mistake to its evidence. The kinds that start with "record-" leave the cluster right.
type findings map[string]string

func (f findings) add(kind, format string, args ...any) { f[kind] = fmt.Sprintf(format, args...) }

// judge returns what would be wrong if the present state lasted, apart from what is already reported.
func (r *run) judge() findings {
	found := findings{}

	if !r.showsSource() {
		found.add("status-stale", "the status does not follow the source: %s", describe(r.addon))
	}

	switch {
	case r.uninstalled:
		if len(r.objects) > 0 {
			found.add("orphan", "the uninstall left %v", r.objects)
		}
	case r.mustFixTypo(), r.mustApprove():
		r.judgeRunning(found)
	default:
		r.judgeRunning(found)
		r.judgeObjects(found)
		r.judgePhase(found)
		r.judgeRecords(found)
	}

	maps.DeleteFunc(found, func(kind, _ string) bool { return r.findings[kind] != "" })

	return found
}

// judgeRunning checks the promises that hold even while a newer definition waits for the user.
func (r *run) judgeRunning(found findings) {
	version := r.running()
	if version == 0 {
		return
	}

	if r.rollback && r.crashing(version) {
		found.add("no-rollback", "v%d still crashes", version)
	}

	shown := summaryOf(r.addon).Running
	applied := slices.Contains(r.deployed, r.versions[shown])

	if shown != "" && !applied {
		found.add("record-running", "status.summary.running is %s, but only %v were deployed", shown, r.deployed)
	}

	// A sync that failed need not finish once the user has defined something else.
	if r.refused[version] && version != r.defined {
		return
	}

	hasPostHook := r.runsHooks() && (version > 1 || r.install)
	if hasPostHook && !r.ranHook(version, postInstall, postUpgrade) {
		found.add("half-applied", "v%d is deployed, but its post hook never ran", version)
	}

	if health := healthOf(r.addon); health != "" && (health == addons.HealthHealthy) == r.crashing(version) {
		found.add("wrong-health", "v%d is deployed, and the health is %s", version, health)
	}
}

// rejected reports whether the defined version must end up rolled back.
func (r *run) rejected() bool { return r.rollback && r.defined == 2 && (r.crashes || r.hookFails) }

func (r *run) judgeObjects(found findings) {
	want := r.defined
	leftover := "orphan"

	if r.rejected() {
		want = 1
		leftover = "left-after-rollback"
	}

	spare := maps.Clone(r.objects)

	for _, name := range objectsOf(want) {
		if spare[name] != want {
			found.add("not-applied", "the cluster has %v, want v%d", r.objects, want)
			return
		}

		delete(spare, name)
	}

	// The old pod still serves.
	if r.crashing(want) {
		delete(spare, "config-1")
	}

	if len(spare) > 0 && !r.noPrune && !r.pruneWaitsForNeighbour() {
		found.add(leftover, "%v were not pruned", spare)
	}
}

// pruneWaitsForNeighbour reads the message, because no field has this fact.
func (r *run) pruneWaitsForNeighbour() bool {
	return strings.Contains(r.addon.Status.Message, "is not deleted yet")
}

func (r *run) judgePhase(found findings) {
	status := r.addon.Status

	want := addons.PhaseSynced
	if r.rejected() {
		want = addons.PhaseOutOfSync
	}

	if status.Phase != want || status.Sync != nil {
		found.add("wrong-phase", "phase = %s and status.sync = %+v, want %s and none", status.Phase, status.Sync, want)
	}

	if !slices.ContainsFunc(status.Releases, func(release addons.ReleaseRecord) bool { return release.Healthy }) {
		found.add("record-healthy", "no release is recorded as healthy")
	}
}
