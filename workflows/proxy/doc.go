// Package proxy is the workflow of one Proxy. When signalled, it reads the object and runs the steps that the
// pure function Next returns. While idle, it adds no history events.
//
// A claim (wire.Claim) is the snapshot of the Proxy's desired state and status that a reconcile starts from. To
// publish is to write the Proxy's status. The ledger is status.instances, the list of instances that exist or
// may exist. A place is a provider's zone or host.
//
// Start at Next in plan.go. It takes the workflow's state and a claim, and returns one of the steps in step.go. A new
// Managed proxy takes these:
//
//   - Enter, Publish: Chooses a zone or host, and records the instance in the ledger, status.instances, before it can
//     exist. See placement.go, ledger.go, status.go.
//   - Prepare, Create, Settle: Calls the provider, and waits until the instance runs. See plan_managed.go, call.go.
//   - Park: Waits for a signal. The prober's first result makes the Proxy Ready. See signals.go.
//
// A replacement (replace.go, rollout.go) takes AwaitTurn, Drain, Delete and Vanish, and then starts again at Enter. A
// deletion ends with Release, once the ledger is empty.
//
// The steps of a creation, a replacement or a deletion run in a child workflow, with the same loop. plan_operation.go
// decides where such an operation starts and ends, and operation.go passes the state to it and back.
//
// Reading the Proxy and writing its status are local activities, which skip the task queue. If one fails or takes over
// 4 s, the regular activity takes over.
//
// # Retries of a creation
//
//   - Stockout, quota or full host: Try the next zone or host. Each is retried after 5 minutes.
//   - Six failures to reach the zone or host, or to upload an image (up to two hours each): Try the next one, unless
//     this is a replacement. Each is retried after a minute.
//   - Other transient error: Start a new operation after 5 seconds, doubling up to 5 minutes.
//   - Lost reply or timeout: Resume the same operation.
//
// A call that keeps failing is retried after a quarter of the time it has waited, up to 5 minutes. Editing the Proxy
// resets these delays.
//
// # Replacement turns
//
// The pending activity AwaitReplacementTurn names the Proxies that hold the provider's turns. An edit or request for
// an unhealthy instance needs no turn, and neither does a change to mode External. At most 2,000 turns are granted at
// once, and they survive restarts. A replace annotation over 256 bytes appears as a hash in status.observedReplace.
package proxy
