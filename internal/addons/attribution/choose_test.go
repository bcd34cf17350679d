package attribution

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAPlanIsComparedWithTheRunningRelease(t *testing.T) {
	running := Running{Commit: "runs", DefinedAt: "d1", Source: "s1"}
	inherited := addons.Attribution{Commit: "runs"}
	defined := addons.Attribution{Commit: "edit", Cause: addons.CauseDefinition}

	for name, c := range map[string]struct {
		facts Facts
		want  addons.Attribution
	}{
		"a ConfigMap changed":           {Facts{Definition: "old", DefinedAt: "d1", Source: "s1"}, inherited},
		"only other files changed":      {Facts{Source: "s2"}, inherited},
		"the definition changed":        {Facts{Definition: "edit", DefinedAt: "d2", Source: "s2"}, defined},
		"files beside it changed":       {Facts{Definition: "edit", DefinedAt: "d1", Source: "s2", SourceInGitSync: true}, defined},
		"the source is no longer git's": {Facts{}, addons.Attribution{}},
		"it pins other files": {
			Facts{Definition: "edit", DefinedAt: "d2", Source: "s0", FilesChangedBy: "s0"}, addons.Attribution{Commit: "s0", Cause: addons.CauseSource},
		},
	} {
		c.facts.Running = running
		if got := Choose(c.facts); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAWaitingPlanShowsItsRecordedCommit(t *testing.T) {
	changed := strings.Repeat("1", 40)
	tip := strings.Repeat("2", 40)

	// The history has the revision already, as after a return to it.
	a := &addons.Addon{Status: addons.AddonStatus{
		Phase: addons.PhaseOutOfSync, Revision: tip,
		Plan:    &addons.Plan{Hash: "p", Attribution: addons.Attribution{Commit: changed, Cause: addons.CauseSource}},
		History: []addons.HistoryEntry{{Revision: tip, Outcome: addons.OutcomeSucceeded}},
	}}

	if got := Origin(a, tip); got != changed {
		t.Errorf("origin = %s, want %s", got, changed)
	}

	if got := (Repos{}).Pending(a); got == nil || got.ID != changed {
		t.Errorf("pending commit = %+v, want %s", got, changed)
	}
}
