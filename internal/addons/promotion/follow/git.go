package follow

import (
	"bytes"
	"context"
	"errors"
	"io/fs"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/git/giturl"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/source"
)

// repositories implements promotion.Git for one change. It contacts a git server only when commits differ.
type repositories struct {
	sources  *source.Sources
	checkout *checkout.Source
	addon    *addons.Addon
	sync     *addons.GitSync
	change   promotion.Change
	// opened has the commits of the GitSync's branch that have been read.
	opened map[string]fs.FS
}

// Git returns the repositories of an add-on and its GitSync, for judging a change.
func Git(s *source.Sources, a *addons.Addon, sync *addons.GitSync, change promotion.Change) promotion.Git {
	return &repositories{s, checkoutOf(s), a, sync, change, map[string]fs.FS{}}
}

func checkoutOf(s *source.Sources) *checkout.Source {
	return &checkout.Source{Git: s.Git, Secrets: s.Client, Namespace: s.Namespace, BaseURL: s.GitBase}
}

// Tip implements promotion.Git.
func (r *repositories) Tip(ctx context.Context, theirs promotion.GitSync) (string, error) {
	if !r.sameRepository(theirs.Repo, r.sync.Spec.Repo) {
		return "", nil
	}
	repo, err := r.checkout.OpenRepository(ctx, r.sync)
	if err != nil {
		return "", err
	}
	tip, err := repo.Tip(ctx, theirs.Branch)
	return tip.Commit, err
}

// SourcesCurrent implements promotion.Git.
func (r *repositories) SourcesCurrent(ctx context.Context, theirs *addons.AddonSpec, commit string) (bool, error) {
	if commit == r.change.SourceCommit {
		return true, nil
	}
	repo, err := r.sources.Repository(account.With(ctx, r.addon), r.addon)
	if err != nil {
		return false, err
	}
	for spec, read := range map[*addons.AddonSpec]string{theirs: commit, &r.addon.Spec: r.change.SourceCommit} {
		tip, err := repo.Resolve(ctx, spec.Source.Git.Revision)
		current := tip == read
		if !current && err == nil {
			current, err = sameFiles(ctx, repo, spec, read, tip)
		}
		if !current || err != nil {
			return false, ignoreNotFound(err)
		}
	}
	return true, nil
}

// Shares implements promotion.Git.
func (r *repositories) Shares(ctx context.Context, theirs promotion.GitSync, commit string) (bool, error) {
	same := r.sameRepository(theirs.Repo, r.sync.Spec.Repo)
	if theirs.Commit == r.change.LastCommit || same && (theirs.Branch == r.sync.Status.Branch || theirs.Branch == "") {
		return true, nil
	}
	// On another branch, the commit is shared if it was promoted by a fast-forward. Under another address, the
	// repository is shared if it is a mirror: the other cluster's commit is then on this cluster's branch.
	branch := theirs.Branch
	if !same {
		branch, commit = r.sync.Status.Branch, theirs.Commit
	}
	repo, err := r.checkout.OpenRepository(ctx, r.sync)
	if err != nil {
		return false, err
	}
	tip, err := repo.Tip(ctx, branch)
	if err != nil {
		return false, err
	}
	return repo.IsAncestor(ctx, commit, tip.Commit)
}

// IsAncestor implements promotion.Git.
func (r *repositories) IsAncestor(ctx context.Context, ancestor, commit string) (bool, error) {
	repo, err := r.checkout.OpenRepository(ctx, r.sync)
	if err != nil {
		return false, err
	}
	is, err := repo.IsAncestor(ctx, ancestor, commit)
	return is, ignoreNotFound(err)
}

// SharesRepository implements promotion.Git.
func (r *repositories) SharesRepository(theirs promotion.GitSync) bool {
	return theirs.Repo != "" && r.sameRepository(theirs.Repo, r.sync.Spec.Repo)
}

// SharesSource implements promotion.Git.
func (r *repositories) SharesSource(theirs *addons.AddonSpec) bool {
	ours := r.addon.Spec.Source.Git
	return ours != nil && theirs != nil && theirs.Source.Git != nil && r.sameRepository(theirs.Source.Git.Repo, ours.Repo)
}

func (r *repositories) sameRepository(a, b string) bool {
	base := r.sources.GitBase
	return giturl.Identity(giturl.Expand(a, base)) == giturl.Identity(giturl.Expand(b, base))
}

// sameFiles reports whether the files that spec selects are the same at two commits.
func sameFiles(ctx context.Context, repo *git.Repo, spec *addons.AddonSpec, a, b string) (bool, error) {
	var contents [2][]byte
	for i, commit := range []string{a, b} {
		files, err := repo.Files(ctx, commit)
		if err != nil {
			return false, ignoreNotFound(err)
		}
		contents[i], err = source.Content(ctx, spec, files)
		if err != nil {
			return false, ctx.Err() // files that cannot be built prove nothing
		}
	}
	return bytes.Equal(contents[0], contents[1]), nil
}

// ignoreNotFound treats a commit that a force push has removed as unrelated to every other.
func ignoreNotFound(err error) error {
	if errors.As(err, new(*git.NotFoundError)) {
		return nil
	}
	return err
}
