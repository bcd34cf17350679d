package promotion

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds out whether a followed cluster has read git as far as this one.

// hasRead reports whether the other cluster's content history would show the change if that cluster had it too.
func (j Judge) hasRead(ctx context.Context, c Change, theirs *Addon) (bool, error) {
	g := j.Report.gitSyncOf(theirs)
	if theirs.Content == nil || !theirs.Content.Current || g.Failing || c.tagHasMoved(theirs) {
		return false, nil
	}

	if c.SourceCommit != "" && j.Git.SharesSource(theirs.Files) {
		current, err := j.Git.SourcesCurrent(ctx, theirs.Files, theirs.Content.SourceCommit)
		if !current || err != nil {
			return false, err
		}
	}

	if g.Name == "" || g.Commit == c.FirstCommit {
		return true, nil
	}

	return j.hasSynced(ctx, c, g)
}

// hasSynced reports whether the other cluster's GitSync has read its branch since the change was pushed.
func (j Judge) hasSynced(ctx context.Context, c Change, g GitSync) (bool, error) {
	tip, err := j.Git.Tip(ctx, g)
	switch {
	case err != nil:
		return false, err
	case tip == "":
		// The same change may have been pushed to the other repository at the same time.
		return c.age(sets.KeySet(c.Inputs).Equal) >= g.lag(), nil
	case g.Branch != c.Branch || tip == c.LastCommit && tip == g.Commit:
		return g.Commit == tip, nil
	}

	return j.overlaps(ctx, c, g.Commit, g.Commit)
}

// overlaps reports whether one of the commits from first to last has the pending definition. The other cluster
// has then run a commit at which this cluster would apply exactly this change.
func (j Judge) overlaps(ctx context.Context, c Change, first, last string) (bool, error) {
	if first == "" {
		return false, nil
	}
	var err error
	notAfter := func(a, b string) (is bool) {
		if a != b && err == nil {
			is, err = j.Git.IsAncestor(ctx, a, b)
		}
		return a == b || is
	}
	// An earlier commit never counts. Nor does one that this cluster has not read: it may repair this very change.
	reached := notAfter(c.FirstCommit, last) || notAfter(c.FirstCommit, first)
	// IsAncestor does not find a commit that is hundreds of commits old, so also infer the order of first from last.
	overlaps := reached && (notAfter(first, c.LastCommit) || notAfter(last, c.LastCommit) && !notAfter(last, first))

	return overlaps && err == nil, err
}

// mayDefineIn says why a GitSync of the followed cluster may yet get a change's definition, or returns "".
func (j Judge) mayDefineIn(ctx context.Context, c Change, g GitSync) (string, error) {
	if g.Failing || g.Commit == "" {
		return "its GitSync " + g.Name + " has not synced", nil
	}

	if slices.Contains(g.Skipped, c.Addon) || slices.Contains(g.Skipped, "") {
		return "its GitSync " + g.Name + " skipped an invalid definition", nil
	}

	shared, err := j.Git.Shares(ctx, g, c.FirstCommit)
	if !shared || err != nil {
		return "", err
	}

	if synced, err := j.overlaps(ctx, c, g.Commit, g.Commit); synced || err != nil {
		return "", err
	}

	return fmt.Sprintf("it has not synced commit %.7s yet", c.FirstCommit), nil
}
