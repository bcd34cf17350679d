//go:build verify

package addons_test

import (
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/state"
)

// checkView compares the state and the commit that the views show for a cluster at rest with what it runs.
func (m *month) checkView(cluster string) {
	c := m.clusters[cluster]
	report := c.report()
	shown := state.Of(&report, "app", report.Time)

	if want := m.possibleStates(cluster); !slices.Contains(want, shown.State) {
		m.Fatalf("%s shows %+v, want one of the states %q", cluster, shown, want)
	}

	// A first install that waits has no commit, even if an earlier Addon has left its objects.
	if !c.addon("app").Status.Adopted {
		return
	}

	i := slices.IndexFunc(m.oracle.commits, func(commit monthCommit) bool { return commit.id == shown.Commit })
	if i < 0 || !m.runsDefinitionOf(cluster, m.oracle.commits[i]) {
		m.Fatalf("%s shows the commit %q, which does not have what it runs: %v", cluster, shown.Commit, c.releases())
	}
}

func (m *month) possibleStates(cluster string) []string {
	tip := m.oracle.tip()
	status := m.clusters[cluster].addon("app").Status

	switch {
	case !tip.selects(cluster):
		return []string{api.StateNotSelected}
	case status.Rollback != nil:
		return []string{api.StateRolledBack}
	case status.Hold != nil && status.Hold.Cause == addons.HoldRejected:
		return []string{api.StateRejected}
	case status.Hold != nil && (status.Hold.Cause == addons.HoldStalled || status.Hold.Cause == addons.HoldUntested):
		return []string{api.StateNeedsApproval}
	case status.Hold != nil, !m.runsDefinitionOf(cluster, tip):
		return []string{api.StateWaiting}
	}

	settled := api.StateUpToDate
	if tip.isPinned(cluster) {
		settled = api.StatePinned
	}

	// A bad release that has nothing to go back to stays.
	if releases := m.clusters[cluster].releases(); isBroken(wordsOf(releases[len(releases)-1])) {
		return []string{settled, api.StateFailed}
	}

	return []string{settled}
}

// runsDefinitionOf reports whether a cluster runs what a commit gives it, apart from the values of the supplier.
func (m *month) runsDefinitionOf(cluster string, commit monthCommit) bool {
	releases := m.clusters[cluster].releases()

	return len(releases) > 0 && commit.gives(cluster, wordsOf(releases[len(releases)-1])[1:])
}
