// Package wire defines everything that is recorded in workflow histories: workflow IDs, task queues, signals,
// activity names, search attributes, payloads and failure types. Changes must stay compatible with recorded
// histories.
//
// Three terms recur. A claim is the snapshot of an object that a workflow reads at the start of a reconcile. To
// publish is to write the object's status. A plan version is the version of the workflow logic that a workflow run
// uses, both when it executes and when its history is replayed.
//
// Start at names.go. proxy.go, addon.go, pool.go and gitsync.go have the payloads of one workflow each, and failure.go
// has the failure types.
package wire
