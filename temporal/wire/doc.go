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
//
// # Glossary of frozen names
//
// These names, here and in other packages, were released, so they stay.
//
//   - claim: Add an object's finalizer, and read the object.
//   - publish: Write an object's status.
//   - look: Inspect an add-on without changing its objects.
//   - kept: The data stored for an add-on.
//   - set: One stored render, plan or inventory; manifest.Set is a list of objects and hooks.
//   - neighbour: Another add-on, which may own an object or be a dependency.
//   - desk: The leader's lease engine, with its journal.
//   - place: A provider's zone or host.
//   - FromShare: An order whose request the gateway pays from its share.
//   - HeartbeatReply: The response to a heartbeat.
//   - Park: The step that waits for a signal.
//   - Rest: The step that waits for a time or a signal; in lease, starting a cooldown.
//   - Condemn: The step that requests the replacement of a banned instance.
//   - Vanish: The step that waits for an instance's deletion.
//   - Tidy: The step that deletes hook objects by their delete policies.
//   - Release: As a step or activity, removing the finalizer; in kept, a Helm release.
//   - Patience: The Go client's retry timeout.
package wire
