package addonapi

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/charts/outdated"
	"example.com/fairlead/internal/addons/request"
)

// Addons holds the dependencies of the add-on routes. Cache, Objects and Sets are required.
type Addons struct {
	// Cache reads Addons and GitSyncs, and Informers report its changes to waiting requests.
	Cache     client.Reader
	Informers cache.Informers
	// Objects reads and writes Addons, and patches GitSyncs, without a cache.
	Objects request.RemovalClient
	// Sets reads stored plans and signs approvals.
	Sets Sets
	// Inspector reads the live objects of add-ons. Without it, their routes answer 503.
	Inspector Inspector
	// Charts finds newer chart versions. It may be nil.
	Charts *outdated.Tracker

	// Git commits changes to the files that define add-ons. If it is nil, add-ons defined in git cannot be changed.
	Git request.Editor
	// Live is an uncached client for GitSyncs, and for the webhook Secrets and the freeze's ConfigMap in Namespace.
	Live      client.Client
	Namespace string
	// CatalogFile extends the built-in catalog of add-ons that are offered for installation. It is read on every
	// request.
	CatalogFile string
	// GitBase is the URL that a repository written as owner/name is relative to, for links to commits.
	GitBase string
}

// Sets reads the add-on data that is stored outside the Addon objects: the plans and the key that signs
// approvals.
type Sets interface {
	// Plan returns the plan that the status refers to, or api.ErrNoPlan if it is no longer stored.
	Plan(ctx context.Context, a *addons.Addon) (api.Plan, error)
	// Signer returns the function that signs approvals made through the API.
	Signer(ctx context.Context) (func([]byte) string, error)
	// PlanSuspended stores the plan that resuming an add-on would start with. Both results are empty if nothing differs.
	PlanSuspended(ctx context.Context, a *addons.Addon) (digest, hash string, err error)
	// InventoryLost reports whether the list of the add-on's objects is missing or corrupt.
	InventoryLost(ctx context.Context, a *addons.Addon) (bool, error)
}
