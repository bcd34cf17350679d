// Package extension declares the methods that Fairlead's own types add to the interfaces of api/server. A released
// interface cannot gain a method, so the API finds these by type assertion. Assert each implementation at compile time,
// because a changed signature would otherwise only disable a feature.
package extension

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"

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

// Of returns dependency as a T. If it is not one, Of returns nil and logs the consequence, unless dependency is nil.
func Of[T any](dependency any, log *slog.Logger, consequence string) T {
	extended, ok := dependency.(T)
	if !ok && dependency != nil {
		log.Warn(fmt.Sprintf("%T does not implement %v, so %s", dependency, reflect.TypeFor[T](), consequence))
	}
	return extended
}
