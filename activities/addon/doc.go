package addon

// Start at SyncAddon in workflows/addon/sync.go, which lists the steps of a sync. Each step calls one of these
// activities, and the paths are under this directory.
//
//   - Claim: Adds the finalizer, and reads the Addon. See claim.go.
//   - Preview: Gathers the render, the plan and the health. See look, which does the next four items.
//   - Fetches and decrypts the source, or reuses the stored render. See source, charts, internal/sops, ../git.
//   - Renders a chart in a subprocess, or builds a folder. See render, render/child, folder.
//   - Compares each object by a dry run, and checks who owns it. See plan, neighbour.
//   - Judges each object's health. See health, pods.
//   - AwaitHold: Waits for a freeze, window or followed cluster. WatchWaits, a loop in each worker, signals when a
//     freeze, a window or the wait of an uninstall changes. See hold.go, neighbour/order.go, and
//     internal/addons/promotion at the root of the repository.
//   - RunHook, RunTests: Run hooks in Helm's order. See hooks.
//   - Apply: Writes and prunes the objects that still match the plan. See apply, internal/whole.
//   - VerifyUpgrade: Waits until an upgrade is healthy. See health.
//   - AwaitHealth: Reads the health after WatchWaits has signalled a change. See healthwatch.go, health.
//   - Publish: Writes the status, the release history and Events. See publish.go.
//   - Heal: Corrects the drift that a watch reports. See driftwatch.go, look, apply.
//
// All of them use manifest for objects, cluster for impersonating clients, and mask to hide secrets. Renders, plans
// and inventories are too large and too sensitive for a workflow history. kept defines them, setstore stores them in
// Secrets, and activities pass their digests.
