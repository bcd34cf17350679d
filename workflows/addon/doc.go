// Package addon implements the workflows of one Addon. Workflow decides, and an operation acts.
//
// Workflow claims (reads) the Addon, previews its source, and applies the gates of gates.go; see decide.go. It then
// publishes (writes the status with) what the add-on waits for, or starts one operation as a child workflow: SyncAddon,
// RollBackAddon or UninstallAddon. Only the workflow that holds the State publishes. An idle add-on adds no history events.
//
// An operation pins its plan in status.sync (pin.go), and runs its steps in order. Each step calls an activity of
// activities/addon, and is skipped if the status records it as finished. A newer change is only a candidate
// (candidate.go). Whether an unfinished sync continues, gives way, is retried or is rolled back is a pure decision
// (unfinished.go), made from its stage (stage.go). watch.go asks for it while the sync runs, and resting.go otherwise. However
// the steps end, the operation leaves through exit.go. docs/development/architecture.md#a-sync has a diagram.
//
// To add a reason why a plan waits, declare it in gates.go, and add a row to stopCases and to the table in
// docs/addons/reference.md#why-a-plan-waits.
package addon
