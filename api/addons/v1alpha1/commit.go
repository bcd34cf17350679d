package v1alpha1

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// Attribution names the commit of a plan. It is chosen when the plan is made, and is not part of the plan's hash.
type Attribution struct {
	// commit last changed the definition or the files that the plan applies. It is empty if that is not known.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Commit string `json:"commit,omitempty"`
	// cause is what that commit changed. It is empty if the plan brings nothing new from git, as in a rollback or after a
	// change of a ConfigMap. The commit is then that of the restored or the running release.
	// +optional
	Cause ChangeCause `json:"cause,omitempty"`
}

// ChangeCause says which repository has the commit that caused a sync.
//
// +kubebuilder:validation:Enum=Definition;Source
type ChangeCause string

const (
	// CauseDefinition is a commit that the add-on's GitSync has read. It changed the definition, or files in that repository.
	CauseDefinition ChangeCause = "Definition"
	// CauseSource is a commit in the repository of source.git.
	CauseSource ChangeCause = "Source"
)

// VersionOf returns what a list shows for a source revision that a commit has deployed: the commit if the source is in
// git, and otherwise both, such as longhorn-1.10.2@6e83cc6. Without a commit, it returns the revision.
func VersionOf(revision, commit string) string {
	switch {
	case commit == "":
		return revision
	case revision == "", commitID.MatchString(revision):
		return commit
	}

	return revision + "@" + commit[:min(len(commit), 7)]
}

// CommitAfter returns the commit of r, which follows the earlier releases. cause is the commit of r's entry in
// status.history, or "". Without a cause, r has the commit of the release that it restores, or else of the running one
// unless its source is at another commit. The result is "" if the commit is not known.
//
// New releases record their plan's Attribution instead.
func (r *ReleaseRecord) CommitAfter(earlier []ReleaseRecord, cause string) string {
	restored := r.restores()
	if restored == 0 && cause != "" {
		return cause
	}

	for _, e := range slices.Backward(earlier) {
		running := restored == 0 && (e.Outcome == OutcomeSucceeded || e.Tests == TestsFailed)
		otherFiles := e.Revision != r.Revision && (commitID.MatchString(e.Revision) || commitID.MatchString(r.Revision))

		switch {
		case running && otherFiles:
			return ""
		case running, restored == int(e.Number):
			return e.Commit
		}
	}

	return ""
}

// restores returns the number of the release that r has restored, or 0 if r is not a rollback.
func (r *ReleaseRecord) restores() int {
	number, _ := strconv.Atoi(strings.TrimPrefix(r.Description, "rollback to "))

	return number
}

// runningCommit returns the commit whose objects are in the cluster, or "". s must be upgraded.
func (s *AddonStatus) runningCommit() string {
	applied := s.Sync != nil && s.Sync.Applied
	if applied && s.Sync.Attribution.Commit != "" {
		return s.Sync.Attribution.Commit
	}

	// Match by render, as runningRevision does. A first install records its render before it applies anything.
	if s.Phase != PhaseSynced && s.Sets != nil && (s.Adopted || applied) {
		for _, r := range slices.Backward(s.Releases) {
			if r.Render == s.Sets.Render {
				return r.Commit
			}
		}
	}

	// The stored render can change without a release. But an applied sync that has no record yet has replaced the release.
	for _, r := range slices.Backward(s.Releases) {
		if r.Outcome == OutcomeSucceeded && !applied {
			return r.Commit
		}
	}

	return ""
}
