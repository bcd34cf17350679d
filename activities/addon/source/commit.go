package source

import (
	"context"

	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// DescribeCommit returns the author and subject of a commit in an add-on's git source.
func (s *Sources) DescribeCommit(ctx context.Context, a *addons.Addon, commit string) (git.Summary, error) {
	if a.Spec.Source.Git == nil {
		return git.Summary{}, errNoSource
	}
	var in inputs
	if err := s.readCredentials(ctx, a, &in); err != nil {
		return git.Summary{}, err
	}
	url, err := s.repository(a.Spec.Source.Git.Repo)
	if err != nil {
		return git.Summary{}, err
	}
	repo, err := s.Git.Open(ctx, url, in.access)
	if err != nil {
		return git.Summary{}, err
	}
	return repo.Describe(ctx, commit)
}
