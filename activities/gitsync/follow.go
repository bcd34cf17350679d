package gitsync

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"example.com/fairlead/activities/git"
)

// followPrefix starts the value of annotationPin when the source names its own branch or tag. The value then
// only records that revision's content, and does not pin a commit.
const followPrefix = "follows:"

// completeSource fills in a git source that is in the GitSync's own repository. It pins the source to a commit,
// or follows the revision if the source names one.
func (p *plan) completeSource(ctx context.Context, w *write) error {
	source, own := w.spec.Source.Git, p.sync.Spec.Repo
	if source != nil && source.Repo != own && p.source.SameRepository(source.Repo, own) {
		source.Repo = own
		if p.sync.Spec.Branch != "" {
			// The source spelled the URL differently, so its empty revision meant the repository's default
			// branch. Set HEAD to preserve that. Otherwise it would be pinned to the GitSync's branch, which
			// may be another one.
			source.Revision = cmp.Or(source.Revision, "HEAD")
		}
	}
	if err := p.pin(ctx, w); err != nil || source == nil || source.Repo != own || w.pin != "" {
		return err
	}
	return p.follow(ctx, w)
}

// follow records the content of the source's branch or tag in w.pin, which becomes annotationPin. A change of
// that annotation triggers a reconcile of the Addon, which would otherwise not notice the push until the next
// sweep.
func (p *plan) follow(ctx context.Context, w *write) error {
	revision := w.spec.Source.Git.Revision
	commit, err := p.resolve(ctx, revision)
	if err != nil || commit == "" || strings.EqualFold(commit, revision) {
		return err
	}
	content := commit
	if commit == p.tip.Commit { // use the folder's digest, so that a commit to other folders triggers no reconcile
		atTip := write{file: w.file, name: w.name, spec: *w.spec.DeepCopy()}
		atTip.spec.Source.Git.Revision = ""
		err = p.pin(ctx, &atTip)
		content, _, _ = strings.Cut(atTip.pin, "@")
	}
	w.pin = followPrefix + content
	return err
}

// resolve returns the commit of a revision. It returns "" for an unknown revision, which the Addon's own status
// will report.
func (p *plan) resolve(ctx context.Context, revision string) (string, error) {
	if commit, known := p.revisions[revision]; known {
		return commit, nil
	}
	commit, err := p.tip.Repo.Resolve(ctx, revision)
	if err != nil && !errors.As(err, new(*git.NotFoundError)) {
		return "", err
	}
	p.revisions[revision] = commit
	return commit, nil
}
