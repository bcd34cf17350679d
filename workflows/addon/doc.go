package addon

// Start at Next in plan.go. It first calls stopOf in stop.go, the only function that decides whether a plan must wait.
// That returns the reason, which has a phase, a name for status.summary.waitingFor and what overrides it. To add a
// reason, declare it there, and add a row to stopCases and to the table in docs/addons/reference.md#why-a-plan-waits.
//
// plan_sync.go, plan_rollback.go and plan_delete.go choose the steps of a sync, a rollback and a deletion. execute.go
// runs each step, by calling an activity of activities/addon.
//
// The steps of a sync, a rollback or an uninstall run in a child workflow, with the same loop. plan_operation.go decides
// where such an operation starts and ends, and operation.go passes the state to it and back.
