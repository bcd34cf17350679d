// Package previewtest helps tests to fake preview.Sources.
package previewtest

import (
	"context"
	"errors"

	"helm.sh/helm/v3/pkg/release"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
)

// Plain has the methods of preview.Sources for fixed manifests, which have no lookups, chart or repository. A fake embeds
// it, and adds Render and Secrets.
type Plain struct{}

// Follow returns k unchanged.
func (Plain) Follow(_ context.Context, _ *addons.Addon, k storage.Render, _ []manifest.ID) (storage.Render, bool, error) {
	return k, false, nil
}

// Export fails.
func (Plain) Export(context.Context, *addons.Addon, storage.Render) (*release.Release, error) {
	return nil, errors.ErrUnsupported
}

// Tests fails.
func (Plain) Tests(context.Context, *addons.Addon, storage.Render) ([]manifest.Hook, error) {
	return nil, errors.ErrUnsupported
}

// DescribeCommit fails.
func (Plain) DescribeCommit(context.Context, *addons.Addon, string) (git.Summary, error) {
	return git.Summary{}, errors.ErrUnsupported
}

// Repository fails.
func (Plain) Repository(context.Context, *addons.Addon) (*git.Repo, error) {
	return nil, errors.ErrUnsupported
}
