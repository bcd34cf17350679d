package addon

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"time"

	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// describeTimeout bounds the lookup of a commit's author and subject. It can be short, because the render has
// just fetched the commit into the git cache.
const describeTimeout = 2 * time.Second

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// commitDescriber is implemented by source.Sources.
type commitDescriber interface {
	DescribeCommit(ctx context.Context, a *addons.Addon, commit string) (git.Summary, error)
}

// attributeSync records the cause of the sync that has just ended, in the last entry of now.History. For an
// uninstall, a rollback or a drift correction, it sets the entry's Purpose. For any other sync, it sets the commit
// that caused it, if any, with its author and subject.
func (a *Activities) attributeSync(ctx context.Context, o *addons.Addon, old, now *addons.AddonStatus) {
	e := &now.History[len(now.History)-1]
	if e.Purpose = purposeOf(old, now, e); e.Purpose != "" {
		return
	}
	switch e.Commit = causingCommit(o, old, e.Revision); e.Commit {
	case "":
	case definingCommit(o):
		e.Author, e.Subject = o.Annotations[addons.AnnotationCommitAuthor], o.Annotations[addons.AnnotationCommitSubject]
	default:
		if sources, ok := a.Look.Sources.(commitDescriber); ok {
			ctx, cancel := context.WithTimeout(ctx, describeTimeout)
			defer cancel()
			summary, _ := sources.DescribeCommit(ctx, o, e.Commit) // ignore errors: write the status even if git is unavailable
			e.Author, e.Subject = summary.Author, summary.Subject
		}
	}
	now.Fit()
}

func purposeOf(old, now *addons.AddonStatus, e *addons.HistoryEntry) addons.SyncPurpose {
	switch sync := cmp.Or(old.Sync, &addons.SyncProgress{}); {
	case sync.Lifecycle == wire.LifecycleDelete:
		return addons.PurposeUninstall
	case sync.RollbackTo > 0:
		return addons.PurposeRollback
	case e.Outcome == addons.OutcomeSucceeded && old.Adopted && old.AppliedHash == now.AppliedHash && e.Who == "" && sync.Lifecycle == "":
		return addons.PurposeHeal
	}
	return ""
}

// causingCommit returns the commit that caused a sync. The first candidate is the revision that was synced, if it
// is a commit ID. The second is the commit that last changed the Addon's definition in git. A candidate is
// skipped if a successful sync in old.History has already applied it. The result is "" if no candidate remains,
// as when a version range resolves to a new chart.
func causingCommit(o *addons.Addon, old *addons.AddonStatus, revision string) string {
	applied := func(is func(addons.HistoryEntry) bool) bool {
		return slices.ContainsFunc(old.History, func(e addons.HistoryEntry) bool { return e.Outcome == addons.OutcomeSucceeded && is(e) })
	}
	if commitID.MatchString(revision) && !applied(func(e addons.HistoryEntry) bool { return e.Revision == revision }) {
		return revision
	}
	if commit := definingCommit(o); !applied(func(e addons.HistoryEntry) bool { return e.Commit == commit }) {
		return commit
	}
	return ""
}

func definingCommit(o *addons.Addon) string {
	_, commit := o.DefinedIn()
	return commit
}
