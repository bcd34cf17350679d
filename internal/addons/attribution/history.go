package attribution

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/git/giturl"
)

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// presumedCause returns the commit that causes a sync of a revision, for a status that records none: its change could
// not be planned, or release 0.11.0 or earlier planned it. The candidates are the revision, if it is a commit ID, and then
// the commit that last changed the definition. One that a successful sync has already applied is skipped.
func presumedCause(a *addons.Addon, history []addons.HistoryEntry, revision string) string {
	moved := movesSource(history, revision)
	if moved && !readByGitSync(a, revision) {
		return revision
	}
	commit := Of(a).ID
	if moved || !slices.ContainsFunc(history, func(e addons.HistoryEntry) bool { return e.Outcome == addons.OutcomeSucceeded && e.Commit == commit }) {
		return commit
	}
	return ""
}

// Origin returns what to show for the revision of a change that has no release yet. If that revision is only the last
// commit of a push, Origin returns the commit that changed a.
func Origin(a *addons.Addon, revision string) string {
	planned := attributionOfPlan(&a.Status)

	switch {
	case !commitID.MatchString(revision):
	case revision == a.Status.Revision && planned.Commit != "":
		return planned.Commit
	case readByGitSync(a, revision):
		return Of(a).ID
	}

	return revision
}

// attributionOfPlan returns that of the plan that waits, runs or has failed. It is zero if a later change could not be
// planned, because status.plan is then outdated.
func attributionOfPlan(s *addons.AddonStatus) addons.Attribution {
	last := len(s.History) - 1
	if s.Plan == nil || (s.Phase == addons.PhaseError && last >= 0 && Unplanned(s.History[last])) {
		return addons.Attribution{}
	}

	return s.Plan.Attribution
}

// InMessage replaces the source's revision in a message about a's status, if it is a commit, with the commit that the
// message is about.
func InMessage(a *addons.Addon, message string) string {
	s := &a.Status

	switch {
	case !commitID.MatchString(s.Revision):
		return message
	case s.Phase == addons.PhaseSynced:
		return strings.ReplaceAll(message, s.Revision, cmp.Or(s.Summarize().Commit, s.Revision))
	}

	return strings.ReplaceAll(message, s.Revision, Origin(a, s.Revision))
}

// readByGitSync reports whether a's GitSync chose the revision, and so has already found the commit that made the change.
func readByGitSync(a *addons.Addon, revision string) bool {
	_, read := a.DefinedIn()
	return revision == read || strings.HasSuffix(a.Annotations[addons.AnnotationPin], "@"+revision)
}

func movesSource(history []addons.HistoryEntry, revision string) bool {
	return commitID.MatchString(revision) &&
		!slices.ContainsFunc(history, func(e addons.HistoryEntry) bool {
			return e.Outcome == addons.OutcomeSucceeded && e.Revision == revision
		})
}

// Repos finds and links the commits of add-ons. Its zero value links only those of a source with a full URL.
type Repos struct {
	// Base is the URL that owner/name is relative to.
	Base string
	// Syncs holds the GitSyncs by name.
	Syncs map[string]*addons.GitSync
	// Merges holds their merged proposals.
	Merges Merges
}

// InGitSync reports whether the commit of entry i of a's history is in its GitSync's repository, and not in that of its
// source.
func InGitSync(a *addons.Addon, i int) bool {
	e := a.Status.History[i]
	if e.Cause != "" {
		return e.Cause == addons.CauseDefinition || e.Commit == Of(a).ID
	}

	return a.Spec.Source.Git == nil || a.SourcePinned() || e.Commit == Of(a).ID || !movesSource(a.Status.History[:i], e.Revision)
}

// Origins returns the commits to show for a's running and pending revisions, if those are commits. It needs no GitSync.
func (r Repos) Origins(a *addons.Addon) map[string]api.CommitRef {
	s := a.Status.Summarize()

	// The running revision comes last, because a plan that only changes values has the same one.
	shown := map[string]string{s.Pending: Origin(a, s.Pending), a.Status.Revision: Origin(a, a.Status.Revision)}
	shown[s.Running] = cmp.Or(s.Commit, s.Running)

	origins := map[string]api.CommitRef{}
	for revision, id := range shown {
		if commitID.MatchString(revision) {
			origins[revision] = api.CommitRef{ID: id, URL: r.URL(a, id)}
		}
	}

	return origins
}

// Defining returns the commit that last changed a's definition, or nil if a does not come from git.
func (r Repos) Defining(a *addons.Addon) *api.CommitRef { return r.describe(a, Of(a), true) }

// URL returns the page of a commit that changed a, or "" if it has none or its repository is not known.
func (r Repos) URL(a *addons.Addon, commit string) string {
	i := slices.IndexFunc(a.Status.History, func(e addons.HistoryEntry) bool { return e.Commit == commit })
	switch {
	case commit == "":
	case i >= 0:
		return r.page(a, commit, InGitSync(a, i))
	case a.Spec.Source.Git == nil, a.SourcePinned(), commit == Of(a).ID:
		return r.page(a, commit, true)
	case commit == a.Status.Revision, commit == attributionOfPlan(&a.Status).Commit:
		return r.page(a, commit, false)
	}
	return ""
}

// Pending returns the commit whose change is not applied yet, or nil.
func (r Repos) Pending(a *addons.Addon) *api.CommitRef {
	history := a.Status.History
	planned := attributionOfPlan(&a.Status)

	id := planned.Commit
	if id == "" {
		id = presumedCause(a, history, a.Status.Revision)
	} else if planned.Cause == "" {
		return nil
	}

	switch last := len(history) - 1; {
	case id == "":
		return nil
	case id == Of(a).ID:
		return r.Defining(a)
	case last >= 0 && history[last].Commit == id: // the failed sync has found the author
		return r.ofSync(a, last)
	}

	return r.describe(a, Commit{ID: id}, planned.Cause == addons.CauseDefinition)
}

// Undone returns the commit whose change the latest rollback undid, or nil.
func (r Repos) Undone(a *addons.Addon) *api.CommitRef {
	rolledBack := false
	for i, e := range slices.Backward(a.Status.History) {
		if rolledBack && e.Purpose == "" && !Unplanned(e) {
			return r.ofSync(a, i)
		}
		rolledBack = rolledBack || e.Purpose == addons.PurposeRollback
	}
	return nil
}

// Unplanned reports whether a change failed before it had a plan. It applied nothing, so no rollback undoes it.
func Unplanned(e addons.HistoryEntry) bool {
	return e.Outcome == addons.OutcomeFailed && e.PlanHash == ""
}

func (r Repos) ofSync(a *addons.Addon, i int) *api.CommitRef {
	e := a.Status.History[i]
	return r.describe(a, Commit{e.Commit, e.Author, e.Subject}, InGitSync(a, i))
}

func (r Repos) describe(a *addons.Addon, c Commit, inGitSync bool) *api.CommitRef {
	if c.ID == "" {
		return nil
	}

	ref := &api.CommitRef{ID: c.ID, Author: cmp.Or(r.Merges.Of(c.ID).Author, c.Author), Subject: c.Subject, URL: r.page(a, c.ID, inGitSync)}
	if g := r.Syncs[a.Labels[addons.LabelGitSync]]; g != nil && inGitSync {
		ref.Reported = describeReport(g, a.Name, c.ID)
	} else if !inGitSync {
		ref.Reported = "not reported to the author: the commit is not in a GitSync's branch"
	}
	return ref
}

func (r Repos) page(a *addons.Addon, commit string, inGitSync bool) string {
	var repo string
	if g := r.Syncs[a.Labels[addons.LabelGitSync]]; g != nil && inGitSync {
		repo = g.Spec.Repo
	} else if a.Spec.Source.Git != nil && (!inGitSync || a.SourcePinned()) {
		repo = a.Spec.Source.Git.Repo
	}
	return giturl.CommitPage(giturl.Expand(repo, r.Base), commit)
}
