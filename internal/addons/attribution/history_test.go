package attribution

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAPinnedRevisionThatWasNeverAppliedIsNotTheCause(t *testing.T) {
	pinned, edit := strings.Repeat("1", 40), strings.Repeat("2", 40)
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{
		addons.AnnotationSource: "web.yaml@" + edit, addons.AnnotationPin: "digest@" + pinned,
	}}}
	if got := presumedCause(a, nil, pinned); got != edit {
		t.Errorf("commit = %s, want the definition's %s", got, edit)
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
