// Package optional declares the methods that the add-on engine finds with extension.Of, because look.Sources and
// source.Cluster are released and cannot gain any. Package addon asserts that the real types have them all.
package optional

import (
	"context"

	"helm.sh/helm/v3/pkg/release"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/git"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// Follower extends look.Sources. It updates a render with values from the live objects.
type Follower interface {
	Follow(ctx context.Context, a *addons.Addon, k kept.Render, changed []manifest.ID) (kept.Render, bool, error)
}

// Exporter extends look.Sources. It converts an applied render to a Helm release record.
type Exporter interface {
	Export(ctx context.Context, a *addons.Addon, applied kept.Render) (*release.Release, error)
}

// Tester extends look.Sources. It returns the test hooks of an applied render.
type Tester interface {
	Tests(ctx context.Context, a *addons.Addon, applied kept.Render) ([]manifest.Hook, error)
}

// CommitDescriber extends look.Sources. It reads the history of an add-on's repository.
type CommitDescriber interface {
	DescribeCommit(ctx context.Context, a *addons.Addon, commit string) (git.Summary, error)
	Repository(ctx context.Context, a *addons.Addon) (*git.Repo, error)
}

// DiscoveryCache extends source.Cluster. Refresh invalidates the cached list of APIs.
type DiscoveryCache interface{ Refresh() }

// DeletedSecrets extends source.Cluster. It returns the last state of a deleted Secret, or nil.
type DeletedSecrets interface {
	DeletedSecret(namespace, name string) map[string]any
}

// HelmStorage extends source.Cluster. It reads Helm's release records.
type HelmStorage interface {
	HelmRelease(ctx context.Context, namespace, name string) (*release.Release, error)
}
