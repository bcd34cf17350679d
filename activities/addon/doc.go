package addon

// Start at SyncAddon in workflows/addon/sync.go, which lists the steps of a sync. Each step calls one of these
// activities. The files are in this directory, and the packages in internal/addons.
//
//   - Claim: Adds the finalizer, and reads the Addon. See claim.go.
//   - Preview: Gathers the render, the plan and the health. See preview, which does the next four items.
//   - Fetches and decrypts the source, or reuses the stored render. See source, charts, sops, git.
//   - Renders a chart in a subprocess, or builds a folder. See render, folder.
//   - Compares each object by a dry run, and checks who owns it. See plan, preview.Directory.
//   - Judges each object's health. See health, workload.
//   - AwaitHold: Waits for a freeze, window or followed cluster. See hold.go, promotion.
//   - RunHook, RunTests: Run hooks in Helm's order. See hooks.
//   - Apply: Writes and prunes the objects that still match the plan. See apply.
//   - VerifyUpgrade: Waits until an upgrade is healthy. See verify.go, health.
//   - AwaitHealth: Reads the health after a signal that it has changed. See awaithealth.go, health.
//   - Publish: Writes the status, the release history and Events. See publish.go.
//   - Heal: Corrects the drift that a watch reports. See heal.go, preview, apply.
//
// The subpackage watch sends the signals about drift, health, changed values and the end of a wait.
//
// All activities use manifest for objects, cluster for impersonating clients, and mask to hide secrets. Renders, plans
// and inventories are too large and too sensitive for a workflow history. Package storage stores them in Secrets, and
// activities pass their digests.

// To add a field to Addon:
//
//  1. Add it to AddonSpec in api/addons/v1alpha1/addon_types.go, with a doc comment. Its zero value must mean today's
//     behaviour. Run make generate.
//  2. Definition files now accept it, within the limits of its markers. Set it in the full fixture of
//     internal/addons/definition/definition_test.go. Explain a pattern in patternAdvice (limits.go), and repeat a CEL rule
//     in rules.go.
//  3. Read it where it takes effect; see the list below.
//  4. If it changes the rendered objects, add it to definitionHash in source/definition.go, so that editing it ends a
//     rollback. Also add it to Request.Digest if the chart must render again, or else to contentHashWith in
//     source/options.go. Hash it only when it is set. Otherwise every existing add-on upgrades.
//  5. If Argo CD or Flux has an equivalent, convert it in internal/addons/importer.
//  6. Test it in test/addons, and describe it in a guide and the changelog.
//
// Where a field takes effect depends on what it affects:
//
//   - Fetching, values or folders: source/pipeline.go, which the worker and fairlead addon render share. Work whose
//     cost a repository controls runs in a child process: see source/jobs.go.
//   - How templates run: render.Request, and renderRequest in source/request.go. render/chartjob.go sends the
//     request to a child process.
//   - The plan or its gates: plan.Request, which preview/preview.go builds.
//   - The order of steps: wire.AddonClaim, claim.go and SyncAddon. See "Changing a workflow" in CONTRIBUTING.md.
