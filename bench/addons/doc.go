// Command chaos-addon runs Addon lifecycles on a real API server and Temporal server, and kills the worker
// before and after each write. It treats the fairlead binary as a black box. See docs/development/chaos.md.
//
// Start at runAll in run.go. lifecycle.go has the steps, gate.go counts the writes and kills the worker, and check.go
// checks the result.
//
// make chaos-addon kills the worker with SIGKILL at every write of an add-on's lifecycle: once before the API server
// receives the request, and once before the worker receives the response. N=24 samples 24 of those points. Recovery
// takes about 30 s, Temporal's timeout for a worker that dies during an activity, or 10 to 15 s during a status write.
//
// Further lifecycles terminate or cancel the child workflow of a sync or the uninstall, or its parent, while a write is
// held back (interrupt.go). Each write of a child gets one of those four interruptions; N=24 samples 12. The add-on must
// resume by itself, which takes a minute if the child was hit. The summary counts the interruptions that the histories
// show during an operation, and a run fails unless all four kinds hit.
//
// A lifecycle is an install, a drift correction, an upgrade that prunes, and an uninstall. The chart has a CRD with a
// custom resource, a Secret, a Deployment, and hooks for six events, one of which fails once. There is no node, so the
// harness completes Jobs and Deployments itself.
//
// Twelve worker and starter pairs run at once, each with its own Temporal namespace. A proxy in front of the API
// server counts their writes (except dry runs and Events) and triggers the kills. A first lifecycle without faults
// determines the number of writes.
//
// # Invariants
//
//   - After each sync and the uninstall, the cluster and status.objects contain exactly the expected objects.
//   - No hook runs twice, and status.history lists each sync once. An interruption may add one Stopped entry.
//   - The uninstall removes the stored renders, the workflow completes, and no child stays open.
//   - No secret appears in the Addon, its Events, its histories or a log, and no history event exceeds 64 KiB.
//   - No workflow task fails by a panic, nondeterminism or an invalid command. The checks of histories include the children.
package main
