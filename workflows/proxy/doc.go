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
// Reading the Proxy and writing its status are local activities, which skip the task queue. If one fails or takes over
// 4 s, the regular activity takes over.
package proxy
