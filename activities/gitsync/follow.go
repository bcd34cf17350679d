package gitsync

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"example.com/fairlead/activities/git"
)

// followPrefix marks an annotationPin that records the content at a branch or tag, and pins nothing.
const followPrefix = "follows:"

// completeSource pins a source in the GitSync's own repository, or follows the revision it names.
func (p *plan) completeSource(ctx context.Context, w *write) error {
	source, own := w.spec.Source.Git, p.sync.Spec.Repo
	if source != nil && source.Repo != own && p.source.SameRepository(source.Repo, own) {
		source.Repo = own
		if p.sync.Spec.Branch != "" {
			// A differently spelled URL without a revision means the default branch, which may not be the
			// GitSync's branch.
			source.Revision = cmp.Or(source.Revision, "HEAD")
		}
	}
	if err := p.pin(ctx, w); err != nil || source == nil || source.Repo != own || w.pin != "" {
		return err
	}
	return p.follow(ctx, w)
}

// follow records what a branch or tag contains. A change of that annotation wakes the Addon's
// workflow, which would otherwise not notice the push until the next sweep.
func (p *plan) follow(ctx context.Context, w *write) error {
	revision := w.spec.Source.Git.Revision
	commit, err := p.resolve(ctx, revision)
	if err != nil || commit == "" || strings.EqualFold(commit, revision) {
		return err
	}
	content := commit
	if commit == p.tip.Commit { // a commit that changes other folders then wakes nothing
		atTip := write{file: w.file, name: w.name, spec: *w.spec.DeepCopy()}
		atTip.spec.Source.Git.Revision = ""
		err = p.pin(ctx, &atTip)
		content, _, _ = strings.Cut(atTip.pin, "@")
	}
	w.pin = followPrefix + content
	return err
}

// resolve returns "" for an unknown revision, which the Addon reports.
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
