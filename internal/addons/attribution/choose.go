package attribution

import (
	"cmp"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Facts are what a plan has read from git, and what is recorded about the running release.
type Facts struct {
	// Definition is the commit that last changed the Addon, and DefinedAt is the commit at which its GitSync read it. Both
	// are empty for an Addon without a GitSync, and Definition is if it is Unknown.
	Definition, DefinedAt string
	// Source is the commit of source.git, or "".
	Source string
	// SourceInGitSync is true if the GitSync has read that commit itself, so that Definition covers the files too.
	SourceInGitSync bool
	// FilesChangedBy is the last commit up to Source that changed the add-on's files. It is empty if they equal those at
	// Running.Source. The caller of FactsOf looks it up, unless SourceInGitSync.
	FilesChangedBy string

	// Running is zero before the first release.
	Running Running
}

// Running describes the release of the last completed sync, which may be a rollback.
type Running struct {
	// Commit is the release's commit, or "" if that is not known.
	Commit string
	// DefinedAt and Source are the commits of the GitSync and of source.git that the release is known to match.
	DefinedAt, Source string
}

// Choose returns the commit of a plan that applies the source. It is pure.
func Choose(f Facts) addons.Attribution {
	switch {
	case f.FilesChangedBy != "":
		return addons.Attribution{Commit: f.FilesChangedBy, Cause: addons.CauseSource}
	case f.DefinedAt == "" && f.Source == "": // nothing comes from git, even if the running release did
		return addons.Attribution{}
	case f.redefined(), f.SourceInGitSync && f.SourceMoved():
		return addons.Attribution{Commit: f.Definition, Cause: addons.CauseDefinition}
	}

	return addons.Attribution{Commit: f.Running.Commit}
}

// redefined reports whether the GitSync has changed the Addon since the running release.
func (f Facts) redefined() bool {
	runs := f.DefinedAt == f.Running.DefinedAt || (f.Definition != "" && f.Definition == f.Running.Commit)

	return f.DefinedAt != "" && !runs
}

// SourceMoved reports whether the plan has read another commit of source.git than the running release.
func (f Facts) SourceMoved() bool { return f.Source != "" && f.Source != f.Running.Source }

// FactsOf returns the facts about a plan for a that has read the given commit of source.git, which may be "".
func FactsOf(a *addons.Addon, source string) Facts {
	f := Facts{Definition: Of(a).ID, Source: source, Running: runningOf(&a.Status)}
	_, f.DefinedAt = a.DefinedIn()

	followsBranch := a.Annotations[addons.AnnotationPin] != "" && source == f.DefinedAt
	f.SourceInGitSync = f.DefinedAt != "" && (a.SourcePinned() || followsBranch)

	// Without a GitSync, an edit of the path has no commit. The release's commit remains true only if it has the new files.
	if f.DefinedAt == "" {
		f.Running.Source = cmp.Or(f.Running.Commit, f.Running.Source)
	}

	return f
}

func runningOf(s *addons.AddonStatus) Running {
	current := s.CurrentRelease()
	if current == nil {
		return Running{}
	}

	release, _ := s.FindRelease(current.Number)
	matched := release.Provenance

	// A rollback has no provenance until the source matches it. Until then, that of the restored release applies.
	for _, r := range slices.Backward(s.Releases) {
		if matched.FirstCommit == "" && matched.SourceCommit == "" && r.Hash == release.Hash {
			matched = r.Provenance
		}
	}

	return Running{Commit: release.Commit, DefinedAt: matched.FirstCommit, Source: cmp.Or(matched.SourceCommit, release.Revision)}
}
