package v1alpha1_test

import (
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

var (
	commit1 = strings.Repeat("1", 40)
	commit2 = strings.Repeat("2", 40)
	commit3 = strings.Repeat("3", 40)
)

func releaseOf(number int32, revision, commit string) addons.ReleaseRecord {
	return addons.ReleaseRecord{Number: number, Revision: revision, Commit: commit, Render: revision, Outcome: addons.OutcomeSucceeded}
}

func TestCommitAfterNamesNoCommitThatWasLeft(t *testing.T) {
	rollback := releaseOf(3, commit1, commit1)
	rollback.Description = "rollback to 1"

	upgraded := []addons.ReleaseRecord{releaseOf(1, commit1, commit1), releaseOf(2, commit2, commit2)}
	rolledBack := append(upgraded[:2:2], rollback)

	for name, c := range map[string]struct {
		earlier []addons.ReleaseRecord
		release addons.ReleaseRecord
		want    string
	}{
		"new values":                  {upgraded, releaseOf(3, commit2, ""), commit2},
		"a return to the first":       {upgraded, releaseOf(3, commit1, ""), ""},
		"a chart from a repository":   {upgraded, releaseOf(3, "web-1.0.0", ""), ""},
		"a rollback":                  {upgraded, rollback, commit1},
		"new values after a rollback": {rolledBack, releaseOf(4, commit1, ""), commit1},
		"new values after a revert":   {rolledBack, releaseOf(4, commit3, ""), ""},
	} {
		if got := c.release.CommitAfter(c.earlier, ""); got != c.want {
			t.Errorf("%s: commit = %q, want %q", name, got, c.want)
		}
	}
}

func TestTheSummaryNamesTheCommitWhoseObjectsRun(t *testing.T) {
	first := releaseOf(1, commit1, commit1)
	failed := releaseOf(2, commit2, commit2)
	failed.Outcome = addons.OutcomeFailed
	planned := addons.Attribution{Commit: commit2}

	for name, c := range map[string]struct {
		releases []addons.ReleaseRecord
		render   string
		sync     *addons.SyncProgress
		want     string
	}{
		"a failed pre hook":             {[]addons.ReleaseRecord{first, failed}, commit1, &addons.SyncProgress{Attribution: planned}, commit1},
		"a health wait":                 {[]addons.ReleaseRecord{first}, commit2, &addons.SyncProgress{Applied: true, Attribution: planned}, commit2},
		"a health wait of 0.11.0":       {[]addons.ReleaseRecord{first}, commit2, &addons.SyncProgress{Applied: true}, ""},
		"a failed post hook of 0.11.0":  {[]addons.ReleaseRecord{first, failed}, commit2, &addons.SyncProgress{Applied: true}, commit2},
		"a fix that has not written":    {[]addons.ReleaseRecord{first, failed}, commit2, &addons.SyncProgress{Attribution: addons.Attribution{Commit: commit3}}, commit2},
		"a return that 0.11.0 recorded": {[]addons.ReleaseRecord{first, releaseOf(2, commit2, commit2), releaseOf(3, commit1, commit2)}, commit1, nil, ""},
	} {
		s := addons.AddonStatus{Phase: addons.PhaseError, Adopted: true, Releases: c.releases, Sets: &addons.Sets{Render: c.render}, Sync: c.sync}
		if got := s.Summarize().Commit; got != c.want {
			t.Errorf("%s: commit = %q, want %q", name, got, c.want)
		}
	}
}
