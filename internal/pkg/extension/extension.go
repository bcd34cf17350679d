// Package extension declares optional methods of Fairlead's own types, which callers find by type assertion.
//
// Assert each implementation at compile time, because a changed signature would otherwise only disable a feature.
package extension

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"sync"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/team"
)

// SessionLimits extends server.Sessions.
type SessionLimits interface {
	// Limits returns the provider's unique ID of the person behind a session, and the namespaces of their scopes.
	Limits(token string) (subject string, limits team.Limits, ok bool)
}

// InventoryChecker extends server.Sets.
type InventoryChecker interface {
	// InventoryLost reports whether the list of the add-on's objects is missing or corrupt.
	InventoryLost(ctx context.Context, a *addons.Addon) (bool, error)
}

// ReleaseComparer extends server.Inspector.
type ReleaseComparer interface {
	// Compare returns the difference between two stored releases.
	Compare(ctx context.Context, addon string, from, to int32) ([]api.PlanItem, error)
}

// ImageLister extends server.Inspector.
type ImageLister interface {
	// Images returns the images in the add-on's stored render.
	Images(ctx context.Context, addon string) ([]api.Image, error)
}

// UninstallPlanner extends server.Inspector.
type UninstallPlanner interface {
	// PlanUninstall returns the objects that an uninstall would now delete or retain.
	PlanUninstall(ctx context.Context, addon string) ([]api.PlanItem, error)
}

// ClusterBound extends object.Providers.
type ClusterBound interface {
	// Serves reports whether the providers were built for this cluster ID.
	Serves(clusterID string) bool
}

// RolloutLimits extends object.Providers.
type RolloutLimits interface {
	// MaxUnavailable returns how many of a provider's `total` proxies may be replaced at once.
	MaxUnavailable(provider string, total int) int
}

// reported holds the warnings that Of has logged.
var reported sync.Map

// Of returns dependency as a T, or nil if it is not one. The dependency is then a program's own implementation, which
// must keep working, so Of only logs the consequence, once, to the default logger. A nil dependency is not logged.
func Of[T any](dependency any, consequence string) T {
	extended, ok := dependency.(T)
	if ok || dependency == nil {
		return extended
	}
	warning := fmt.Sprintf("%T does not provide %v, so %s", dependency, reflect.TypeFor[T](), consequence)
	if _, again := reported.LoadOrStore(warning, true); !again {
		slog.Warn(warning)
	}
	return extended
}
