// Package proxy is the workflow of one Proxy. When signalled, it reads the object and runs the steps that the
// pure function Next returns. While idle, it adds no history events.
//
// A claim (wire.Claim) is the snapshot of the Proxy's desired state and status that a reconcile starts from. To
// publish is to write the Proxy's status. The ledger is status.instances, the list of instances that exist or
// may exist. A place is a provider's zone or host.
//
// The lifecycle has three operations: CreateProxy in create.go, ReplaceProxy in replace.go and DeleteProxy in delete.go.
// Each has the operation's provider calls, and decides when it starts and how it ends. Between operations, the workflow
// waits for a signal (signals.go). The prober's first verdict ends a creation or replacement (firstprobe.go).
//
// An operation is a child workflow that runs the same loop; operation.go passes the state to it and back. In both, Next
// in plan.go takes the state and a claim, and returns one of the steps in step.go.
// docs/development/architecture.md#a-proxy shows their order.
//
// Reading the Proxy and writing its status are local activities, which skip the task queue. If one fails or takes over
// 4 s, the regular activity takes over.
//
// # Retries of a creation
//
//   - Stockout, quota or full host: Try the next zone or host. Each is retried after 5 minutes.
//   - Six failures to reach the zone or host, or to upload an image (up to two hours each): Try the next one, unless
//     this is a replacement. Each is retried after a minute.
//   - Other transient error: Send a new request after 5 seconds, doubling up to 5 minutes.
//   - Lost reply or timeout: Resume the same request.
//
// A call that keeps failing is retried after a quarter of the time it has waited, up to 5 minutes. Editing the Proxy
// resets these delays.
//
// # Replacement turns
//
// The timer after AwaitReplacementTurn names the Proxies that hold the provider's turns. An edit or request for
// an unhealthy instance needs no turn, and neither does a change to mode External. At most 2,000 turns are granted at
// once, and they survive restarts. A replace annotation over 256 bytes appears as a hash in status.observedReplace.
package proxy
