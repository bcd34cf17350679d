//go:build verify

package syncs_test

import (
	"fmt"
	"strings"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	temporalclient "go.temporal.io/sdk/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// push commits the chart and its values to the branch that the Addon tracks.
func (r *run) push() {
	r.latest = r.repository.Push("Edit the app", map[string]string{
		"app/Chart.yaml":         "{" + chartMetadata(r.defined) + "}",
		"app/values.yaml":        r.values(),
		"app/templates/app.yaml": string(template),
	})
	r.versions[r.latest] = r.defined
	r.commits[r.latest] = r.values()
	r.logf("USER pushes %.12s", r.latest)
}

// sweep starts one sweep. A sweep that is running may already have passed this add-on, so the new one follows it.
func (r *run) sweep() {
	schedule := r.temporal.ScheduleClient().GetHandle(r.ctx, wire.SweepAddonsID)
	r.check(schedule.Trigger(r.ctx, temporalclient.ScheduleTriggerOptions{Overlap: enumspb.SCHEDULE_OVERLAP_POLICY_BUFFER_ONE}))
}

// editIdly changes a value that the chart does not read.
func (r *run) editIdly() {
	r.logf("USER misspells a value of v%d", r.defined)
	r.idleEdits++
	r.allowHooksAgain()
	r.writeDefinition(r.defined)
}

// withdrawEdit takes an edit back once the status has shown it.
func (r *run) withdrawEdit() {
	previous := r.defined
	r.define(r.newest + 1)
	r.awaitSourceShown()
	r.define(previous)
}

// allowHooksAgain allows for another sync of the defined version, which runs each hook once more.
func (r *run) allowHooksAgain() {
	for _, at := range r.hooks() {
		r.spareRuns[hook{at, r.defined}]++
	}
}

// awaitSourceShown is for a stage that lasts until the caller returns, so that the status cannot catch up afterwards.
func (r *run) awaitSourceShown() {
	if !r.await(r.hasShownSource) {
		r.report("status-stale", "the status does not follow the source within the stage: %s", describe(r.addon))
	}
}

// hasShownSource is like showsSource, but remains true during a rollback, whose status names the restored revision.
func (r *run) hasShownSource() bool { return r.sourceShown || r.showsSource() }

// showsSource reports whether the status is about the user's last change, and no longer about one that it replaced.
func (r *run) showsSource() bool {
	status := r.addon.Status

	// The message can also quote the typo of a neighbour.
	showsTypo := strings.Contains(status.Message, "the values of "+r.name+" have a typo")

	switch {
	case r.uninstalled:
		return r.gone || status.Phase == addons.PhaseUninstalling
	case r.hasTypo != showsTypo:
		return false
	case r.hasTypo:
		return true
	}

	shown := status.Revision
	generation := status.ObservedGeneration

	if sync := status.Sync; sync != nil && sync.Next != "" {
		shown = sync.Next
		generation = max(generation, sync.NextGeneration)
	}

	return r.isLatest(shown) && generation >= r.sourceGeneration
}

// isLatest reports whether a revision has the last edit. After a revert, an earlier commit has it too.
func (r *run) isLatest(shown string) bool {
	if r.tracksBranch {
		return r.commits[shown] == r.commits[r.latest]
	}

	return shown == r.latest
}

func (r *run) writeDefinition(version int) {
	r.defined = version
	r.definedAt = time.Now()
	r.sourceShown = false
	r.newest = max(r.newest, version)

	switch {
	case r.tracksBranch:
		r.push()
		r.sweep()
	case r.valuesFrom:
		r.check(r.kube.Update(r.ctx, r.valuesConfigMap()))
	default:
		r.latest = revision(version)
		r.versions[r.latest] = version
		r.sourceGeneration = r.patch(fields{"spec": fields{"source": r.source(), "values": r.values()}}).Generation
	}
}

func (r *run) source() addons.AddonSource {
	if r.tracksBranch {
		return addons.AddonSource{Git: &addons.GitSource{Repo: r.repository.Remote, Path: "app", Revision: "main"}}
	}

	return addons.AddonSource{Helm: &addons.HelmSource{Repo: r.chartsURL, Chart: "app", Version: fmt.Sprint(r.defined, ".0.0")}}
}
