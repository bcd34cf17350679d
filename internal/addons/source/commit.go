package source

import (
	"context"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
)

// DescribeCommit returns the author and subject of a commit in an add-on's git source.
func (s *Sources) DescribeCommit(ctx context.Context, a *addons.Addon, commit string) (git.Summary, error) {
	repo, err := s.Repository(ctx, a)
	if err != nil {
		return git.Summary{}, err
	}
	return repo.Describe(ctx, commit)
}

// Repository opens an add-on's git source with the add-on's credentials.
func (s *Sources) Repository(ctx context.Context, a *addons.Addon) (*git.Repo, error) {
	if a.Spec.Source.Git == nil {
		return nil, errNoSource
	}
	var in inputs
	if err := s.readCredentials(ctx, a, &in); err != nil {
		return nil, err
	}
	url, err := s.repository(a.Spec.Source.Git.Repo)
	if err != nil {
		return nil, err
	}
	return s.Git.Open(ctx, url, in.access)
}
