package attribution

import (
	"cmp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

func TestAPinnedRevisionThatWasNeverAppliedIsNotTheCause(t *testing.T) {
	pinned := strings.Repeat("1", 40)
	edit := strings.Repeat("2", 40)
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{
		addons.AnnotationSource: "web.yaml@" + edit, addons.AnnotationPin: "digest@" + pinned,
	}}}
	a.Status.Revision = pinned

	if got := (Repos{}).Pending(a); got == nil || got.ID != edit {
		t.Errorf("commit = %+v, want the definition's %s", got, edit)
	}
}

func TestAFailureWithoutAPlanNamesOnlyItsOwnCommit(t *testing.T) {
	undone := strings.Repeat("1", 40)
	fix := addons.HistoryEntry{Commit: strings.Repeat("2", 40), Cause: addons.CauseSource, Outcome: addons.OutcomeFailed, Message: "the host is missing"}
	heal := addons.HistoryEntry{Purpose: addons.PurposeHeal, PlanHash: "h", Outcome: addons.OutcomeSucceeded}

	for name, c := range map[string]struct {
		later       []addons.HistoryEntry
		cause, want string
	}{
		"a fix":                 {[]addons.HistoryEntry{fix}, fix.Message, fix.Commit},
		"a fix, and then drift": {[]addons.HistoryEntry{fix, heal}, fix.Message, fix.Commit},
		"a fix of no commit":    {[]addons.HistoryEntry{{Outcome: addons.OutcomeFailed, Message: fix.Message}}, fix.Message, ""},
		"a later outage":        {[]addons.HistoryEntry{fix}, "connection refused", ""},
	} {
		a := &addons.Addon{Status: addons.AddonStatus{
			Phase: addons.PhaseError, Revision: undone, Message: "rolled back to revision 1; " + c.cause,
			Plan: &addons.Plan{Hash: "p", Attribution: addons.Attribution{Commit: undone, Cause: addons.CauseSource}},
			History: append([]addons.HistoryEntry{
				{Revision: undone, Commit: undone, Cause: addons.CauseSource, PlanHash: "p", Outcome: addons.OutcomeFailed},
				{Purpose: addons.PurposeRollback, PlanHash: "r", Outcome: addons.OutcomeSucceeded},
			}, c.later...),
		}}

		if got := cmp.Or((Repos{}).Pending(a), &api.CommitRef{}).ID; got != c.want {
			t.Errorf("%s: commit = %q, want %q", name, got, c.want)
		}
	}
}

func TestARollbackDoesNotUndoACommitWithoutAPlan(t *testing.T) {
	a := &addons.Addon{}
	a.Status.History = []addons.HistoryEntry{
		{Commit: "applied", PlanHash: "p", Outcome: addons.OutcomeSucceeded},
		{Commit: "typo", Outcome: addons.OutcomeFailed},
		{Purpose: addons.PurposeRollback, Outcome: addons.OutcomeSucceeded},
	}

	if got := (Repos{}).Undone(a); got == nil || got.ID != "applied" {
		t.Errorf("undone commit = %+v, want applied", got)
	}
}
