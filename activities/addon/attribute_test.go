package addon

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion/credit"
)

func TestSyncIsAttributedToTheNewCommit(t *testing.T) {
	first, second := strings.Repeat("1", 40), strings.Repeat("2", 40)
	installed := addons.HistoryEntry{Outcome: addons.OutcomeSucceeded, Revision: first, Commit: first}
	failed := addons.HistoryEntry{Outcome: addons.OutcomeFailed, Revision: second, Commit: second}
	for name, test := range map[string]struct{ defined, revision, want string }{
		"the source moved, or is retried": {first, second, second},
		"the definition changed":          {second, first, second},
		"a chart's definition changed":    {second, "web-1.1.0", second},
		"a version range moved":           {first, "web-1.1.0", ""},
		"not from git":                    {"", "web-1.1.0", ""},
	} {
		o := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{addons.AnnotationSource: "web.yaml@" + test.defined}}}
		if got := credit.Causing(o, []addons.HistoryEntry{installed, failed}, test.revision); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestSyncIsAttributedToAnEarlierCommitOfThePush(t *testing.T) {
	changed, tip := strings.Repeat("1", 40), strings.Repeat("2", 40)
	o := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{
		addons.AnnotationSource: "web.yaml@" + tip, credit.Annotation: credit.Commit{ID: changed}.String(),
	}}}
	for _, revision := range []string{tip, "web-1.1.0"} {
		if got := credit.Causing(o, nil, revision); got != changed {
			t.Errorf("revision %s: got %q, want %q", revision, got, changed)
		}
	}
}
