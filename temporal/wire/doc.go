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
// # Glossary
//
// Histories and statuses have these names, so they stay. A Go name that differs is in parentheses.
//
//   - claim: Add an object's finalizer, and read the object.
//   - publish: Write an object's status.
//   - set: One stored render, plan or inventory; manifest.Set is a list of objects and hooks.
//   - place: A provider's zone or host.
//   - ReleaseAddon, ReleaseProxy: Remove the object's finalizer.
//   - TidyHooks (ActivityAddonCleanUpHooks): Delete hook objects by their delete policies.
//   - patience, told (InstanceInput.PollTimeout, LastMessage): The timeout of a poll, and the last message that it saw.
//   - kept (Retained): The objects that an uninstall has retained.
//   - look, trouble (proxy.State.Recheck, LastFailure): The instance must be read again; the last failed provider call.
//
// The User Metadata of a Proxy's workflow can show the strings of its steps. workflows/proxy/step.go explains them.
package wire
