package extension

import "context"

// Resumer extends provider.Provider, for instances that run on the worker's machine.
type Resumer interface {
	// Resume restarts the halted instances at their addresses. An instance that fails to start remains halted.
	Resume(ctx context.Context) error
}
