package addon

// The lifecycle has three operations: SyncAddon in sync.go, RollBackAddon in rollback.go and UninstallAddon in
// uninstall.go. Each file chooses the operation's steps, and says when it starts and how it ends. An operation is a child
// workflow that runs the same loop as Workflow; operation.go passes the state to it and back.
//
// That loop calls Next in plan.go. Next first calls stopOf in stop.go, the only function that decides whether a plan must wait.
// That returns the reason, which has a phase, a name for status.summary.waitingFor and what overrides it. To add a
// reason, declare it there, and add a row to stopCases and to the table in docs/addons/reference.md#why-a-plan-waits.
//
// execute.go runs each step, by calling an activity of activities/addon.
