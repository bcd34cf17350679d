package extension

import "context"

// TerminationWatcher extends provider.Provider, for a backend that announces the deletion of an instance.
type TerminationWatcher interface {
	// WatchTerminations reports each instance, and then each change in order, until the watch ends. The caller
	// repeats the call. It misses an instance that disappears between two calls.
	WatchTerminations(ctx context.Context, report func(InstanceEvent)) error
}

// InstanceEvent is the state of the instance that a Proxy has in one place.
type InstanceEvent struct {
	// Namespace, Name and UID identify the Proxy.
	Namespace, Name, UID string
	Place                string
	// Terminating is true from the start of the instance's deletion.
	Terminating bool
}
