// Package server implements the HTTP API for proxies, pools, leases and add-ons. It reads their state from
// Kubernetes and the lease engine and never queries a workflow, so it keeps serving while Temporal is
// unavailable.
//
// Start at routes in server.go, which lists every route, and follow a lease request: auth.go identifies the caller,
// leader.go serves it here or forwards it to the leader (forward.go), and acquire.go calls the engine. fleet.go
// watches the Proxies, and candidate.go converts each for the engine. gateway.go has the routes that gateways call.
//
// The routes for add-ons, pools, traffic and pacing are in the packages under internal.
// docs/development/architecture.md#add-a-route lists the steps for a new one.
package server
