package promotion

import (
	"fmt"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// MayNeed reports whether the pending change of a may need the waiting change of its dependency, because it was
// committed or tested with it. follows is true if the dependency's GitSync follows another cluster.
func MayNeed(a, dependency *addons.Addon, follows bool) bool {
	ours := pendingRecords(a)
	theirs := pendingRecords(dependency)
	// Without commits of one branch, nothing shows that the changes are unrelated.
	if !changesOnlyByCommit(a) || !changesOnlyByCommit(dependency) || a.Labels[addons.LabelGitSync] != dependency.Labels[addons.LabelGitSync] || len(theirs) == 0 {
		return true
	}
	commits := []string{ShortCommit(a)}
	for _, r := range ours {
		commits = append(commits, r.Commit)
	}
	together := func(r addons.ContentRecord) bool { return r.Commit != "" && slices.Contains(commits, r.Commit) }
	if slices.ContainsFunc(theirs, together) || slices.Contains(commits, ShortCommit(dependency)) {
		return true
	}

	// The followed cluster tests a later change together with the dependency's, unless it has not accepted that one.
	// While that cluster's worker is down, a soak has no known end.
	hold := dependency.Status.Hold
	soaking := hold != nil && (hold.Until != nil || hold.SoakingIn != "")
	rejected := hold != nil && hold.Reason.Overridable() && !soaking && hold.Cause != addons.HoldUntested && hold.Cause != addons.HoldBehind
	recorded := len(ours) > 0 && a.Status.Content.ObservedGeneration == a.Generation
	later := !recorded || !ours[len(ours)-1].At.Before(&theirs[0].At)
	return follows && later && !rejected
}

// ShortCommit returns the GitSync's commit that last changed an Addon, in the format of ContentRecord.Commit.
func ShortCommit(a *addons.Addon) string {
	_, commit := a.DefinedIn()
	return fmt.Sprintf("%.12s", commit)
}

// changesOnlyByCommit reports whether an add-on's content changes only with a commit of its GitSync's branch.
func changesOnlyByCommit(a *addons.Addon) bool {
	_, hasFiles := a.Spec.Source.Folder()

	return ShortCommit(a) != "" && (!hasFiles || a.SourcePinned())
}

// pendingRecords returns the versions that an add-on was given after the one that it runs.
func pendingRecords(a *addons.Addon) []addons.ContentRecord {
	if a.Status.Content == nil {
		return nil
	}
	records := a.Status.Content.Records
	for i, r := range slices.Backward(records) {
		if r.Hash != "" && r.Hash == a.Status.AppliedHash {
			return records[i+1:]
		}
	}
	return records
}
