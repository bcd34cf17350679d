// Package proxy implements the activities of workflows/proxy, in three groups:
//
//   - Objects (objects.go) reads the desired state, writes the status and Events, grants replacement turns and removes
//     the finalizer.
//   - Instances (instance.go) wraps the calls to a provider.
//   - Drains (drain.go) queries the lease API for a proxy's active leases and ban reports.
//
// desired.go builds the provider request that describes the instance a Proxy should have.
package proxy
