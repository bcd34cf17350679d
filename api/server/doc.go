// Package server implements the HTTP API for proxies, pools, leases and add-ons. It reads their state from
// Kubernetes and the lease engine and never queries a workflow, so it keeps serving while Temporal is
// unavailable.
//
// Start at routes in server.go, which lists every route, and follow a lease request: auth.go identifies the caller,
// leader.go serves it here or forwards it to the leader (forward.go), and acquire.go calls the engine. fleet.go
// watches the Proxies, and candidate.go converts each for the engine. gateway.go has the routes that gateways call.
//
// The routes for add-ons, pools, traffic and pacing are in the packages under internal.
//
// # Adding a route
//
//  1. Put its request and response types, and a method that calls it, in api/client.
//  2. Register an unexported handler in api/server/server.go, or in the Register method of a package under
//     api/server/internal. If it needs the lease engine, wrap it in serveOnLeader, so that other replicas forward it.
//  3. Check the caller's scope and namespaces in the handler, as exportBans does with httpapi.OperatorOnly.
//  4. Describe it in api/server/openapi.yaml, and add a row with each scope's status to
//     api/server/console/routes_test.go. Run make generate.
//  5. If a lease's holder, the worker or a gateway calls it, list it in api/server/tokenless.go and its test.
//
// # Adding a target setting
//
//  1. Add the field to targetEntry in api/server/targets.go and to the known fields in its UnmarshalYAML, and check its
//     value in validate. Omitting it must mean today's behaviour.
//  2. If the engine enforces it, pass it on in budget. If gateways do, set it in rules and add it to reservation.Rules,
//     which the feed delivers. A gateway of the previous release does not enforce it.
//  3. Add it to SiteChange and to the listed entry in api/client, to api/server/openapi.yaml, and as a flag to
//     cmd/configure_sites.go.
//  4. Test it in targets_test.go, run make generate, and describe it in the changelog.
package server
