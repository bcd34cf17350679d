package credit

import (
	"regexp"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/giturl"
)

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// Causing returns the commit that causes a sync of a revision, after the syncs in history. The first candidate is the
// revision, if it is a commit ID. The second is the commit that last changed the Addon's definition in git. A candidate
// is skipped if a successful sync has already applied it. The result is "" if no candidate remains, as when a version
// range resolves to a new chart.
func Causing(a *addons.Addon, history []addons.HistoryEntry, revision string) string {
	moved := movesSource(history, revision)
	// For a source in its own repository, the GitSync has already found the commit that made the change.
	if _, read := a.DefinedIn(); moved && revision != read {
		return revision
	}
	commit := Of(a).ID
	if moved || !slices.ContainsFunc(history, func(e addons.HistoryEntry) bool { return e.Outcome == addons.OutcomeSucceeded && e.Commit == commit }) {
		return commit
	}
	return ""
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
	// Syncs holds spec.repo by the name of the GitSync.
	Syncs map[string]string
}

// Defining returns the commit that last changed a's definition, or nil if a does not come from git.
func (r Repos) Defining(a *addons.Addon) *api.CommitRef {
	c := Of(a)
	return r.link(r.Syncs[a.Labels[addons.LabelGitSync]], c)
}

// OfSync returns the commit that caused entry i of a's history, or nil.
func (r Repos) OfSync(a *addons.Addon, i int) *api.CommitRef {
	e, repo := a.Status.History[i], r.Syncs[a.Labels[addons.LabelGitSync]]
	if source := a.Spec.Source.Git; source != nil && e.Commit != Of(a).ID && movesSource(a.Status.History[:i], e.Revision) {
		repo = source.Repo
	}
	return r.link(repo, Commit{e.Commit, e.Author, e.Subject})
}

// Pending returns the commit whose change is not applied yet, or nil.
func (r Repos) Pending(a *addons.Addon) *api.CommitRef {
	history := a.Status.History
	id := Causing(a, history, a.Status.Revision)
	switch last := len(history) - 1; {
	case id == "":
		return nil
	case id == Of(a).ID:
		return r.Defining(a)
	case last >= 0 && history[last].Revision == id: // the failed sync has found the author
		return r.OfSync(a, last)
	case a.Spec.Source.Git != nil:
		return r.link(a.Spec.Source.Git.Repo, Commit{ID: id})
	}
	return nil
}

// Undone returns the commit whose change the latest rollback undid, or nil.
func (r Repos) Undone(a *addons.Addon) *api.CommitRef {
	rolledBack := false
	for i, e := range slices.Backward(a.Status.History) {
		if rolledBack && e.Purpose == "" {
			return r.OfSync(a, i)
		}
		rolledBack = rolledBack || e.Purpose == addons.PurposeRollback
	}
	return nil
}

func (r Repos) link(repo string, c Commit) *api.CommitRef {
	if c.ID == "" {
		return nil
	}
	return &api.CommitRef{ID: c.ID, Author: c.Author, Subject: c.Subject, URL: giturl.CommitPage(giturl.Expand(repo, r.Base), c.ID)}
}
