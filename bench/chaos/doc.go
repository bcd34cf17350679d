// Command chaos runs concurrent Proxy lifecycles on a real API server and Temporal
// server, injects faults chosen from a seed, and continuously checks that no instance
// is leaked or duplicated.
//
// Start at runAll in chaos.go. script.go draws each lifecycle's steps, lifecycle.go runs them, and observer.go and
// invariants.go check the result.
//
// make chaos runs N lifecycles on the process provider, 60 at a time:
//
//	1000 lifecycles: 0 leaked, 0 duplicates, 0 stuck
//
// Most of the time is spent waiting: a create attempt with an unknown outcome stays in status.instances for 90 s, and
// a quota error is retried after 5 minutes. A proxy counts as stuck if it is not Ready within 22 minutes, so allow 45
// minutes for a run.
//
// # Faults
//
//   - Object: Edit the port, cloudInit, authSecretRef, provider or attributes; pause; replace; rotate or delete
//     Secrets; reuse the name. Delete immediately, when Ready, when idle, or with skip-cleanup.
//   - Instance: Kill the process; simulate a reboot.
//   - Workflow: Terminate, cancel, reset.
//   - Operation: Terminate or cancel the child workflow of a creation, replacement or deletion, or its parent. The
//     summary counts the requests that the histories show during an operation.
//   - Provider call: Worker crash after Create; lost reply; lost request that lands within its deadline; slow, busy,
//     quota, permanent and refused responses; false not-found; late or ignored deletion; stale or partial list.
//   - Component: Kill and restart the worker, the starter, the API server with etcd, or Temporal; run a second
//     starter.
//   - EC2 (chaos-ec2): Lost replies, rate limits, slow and failed launches, instances that are listed 100 s late,
//     stockouts and Spot terminations.
//   - Compute Engine (chaos-gcp): Lost replies, rate limits, slow and failed operations, inserts that land 100 s late,
//     stockouts and preemption, with ephemeral and static addresses.
//   - Hetzner (chaos-hetzner): Lost replies, rate limits, slow and failed creates, servers that are created or listed
//     100 s late, stockouts, power-offs and reused addresses.
//
// Actions overlap and come in any order. A run of 100 or more lifecycles fails unless every provider fault fired; a
// run on a cloud's stand-in requires that cloud's faults instead. Both require a hit by each of the four ways
// to interrupt an operation.
//
// The harness requests a replacement of a stalled proxy only after an injected permanent error or a spent creation
// budget, where an operator would have to. Every other recovery is Fairlead's own. Orphan deletion is off (--orphans
// off), so it cannot hide a leak.
//
// Proxies are probed every second. The harness starts each sweep 3 s after the previous one, instead of using
// Schedules, so no sweep inherits orphan candidates. A sweep whose worker is killed delays the next one by up to two
// minutes.
//
// # Invariants
//
// An independent observer watches the objects, the provider's state directories and the kernel's lock table.
//
//   - Every instance is in status.instances from before its creation until after its deletion. While the API server is
//     down, the status from just before or after the outage counts.
//   - An object never has two live processes.
//   - status.sequence never decreases, and the finalizer outlives the instance.
//   - Deletions finish, proxies that should become Ready do, and a workflow completes only with its object.
//   - When idle, each object has exactly one instance, which serves requests.
//   - No history event exceeds 64 KiB, and no Secret value appears in a log or in any run's decoded history.
//   - No workflow task fails by a panic, nondeterminism or an invalid command.
//   - Those checks of histories include every child workflow, and no child stays open after its object is deleted.
package main
