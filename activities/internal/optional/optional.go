// Package optional declares the optional interfaces of a provider. Find them with provider.As, and assert each
// implementation at compile time.
package optional

import (
	"context"
	"time"

	"example.com/fairlead/activities/provider"
)

// LateLister is implemented by providers whose backend can hide a new instance for a while.
type LateLister interface {
	// VisibilityDelay is how long after the end of a Create with an unknown result Get may still miss its instance.
	VisibilityDelay() time.Duration
}

// Interruptible is implemented by providers whose backend gives notice before it reclaims an instance.
type Interruptible interface {
	// Interruptions maps the ProviderID of each instance that has such a notice to a short reason. It may include
	// instances that are already gone, or that belong to someone else.
	Interruptions(ctx context.Context) (map[string]string, error)
}

// AddressHolder is a Retainer that retains an instance's address so that the replacement cannot get it, and
// releases it afterwards. The workflow calls its DeleteRetaining even after a ban.
type AddressHolder interface {
	provider.Retainer
	// HoldsAddress only marks the provider, and is never called.
	HoldsAddress()
}
