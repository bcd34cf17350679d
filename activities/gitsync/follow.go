package gitsync

import (
	"context"
	"errors"
	"strings"

	"example.com/fairlead/internal/addons/git"
)

// followPrefix marks an annotationPin value whose source follows a branch or tag and is not pinned to a commit.
// The rest of the value identifies the current content of that branch or tag.
const followPrefix = "follows:"

// completeSource fills in an add-on's git source if that source is in the GitSync's own repository. A source
// without a revision is pinned to a commit. A source that names a branch or tag keeps that revision, and
// plan.follow records its current content.
func (p *plan) completeSource(ctx context.Context, w *write) error {
	source, own := w.spec.Source.Git, p.sync.Spec.Repo
	if source != nil {
		p.source.CompleteSource(p.sync, source)
	}

	if err := p.pin(ctx, w); err != nil || source == nil || source.Repo != own || w.pin != "" {
		return err
	}
	return p.follow(ctx, w)
}

// follow sets w.pin to a commit ID or digest that identifies the current content of the source's branch or tag.
// The value is written to the Addon as annotationPin, and a change of that annotation triggers a reconcile.
// Without it, the Addon would not notice a push until the next periodic sweep.
func (p *plan) follow(ctx context.Context, w *write) error {
	revision := w.spec.Source.Git.Revision
	commit, err := p.resolve(ctx, revision)
	if err != nil || commit == "" || strings.EqualFold(commit, revision) {
		return err
	}
	content := commit
	// If the revision is at the tip of the GitSync's branch, use a digest of the add-on's own files instead of the
	// commit ID. A commit that changes only other files then triggers no reconcile. To get the digest, pin a copy
	// of the source: p.pin sets the copy's pin to digest@commit.
	if commit == p.tip.Commit {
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
