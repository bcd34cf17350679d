// Package importer converts Argo CD Applications, Flux Kustomizations and HelmReleases, and Helm releases into add-on
// definitions, for `fairlead addon import`.
//
// An import discovers the apps, converts each one, names and links the add-ons, and writes them.
// It never changes the cluster and, with files as its input, never uses the network. An import from files is a
// preview; one from the cluster, or from its saved objects, is the migration.
//
// Start at Options.Run in run.go. An app is one unit that Argo CD, Flux or Helm deploys.
//
//   - Discover: Builds the tree of apps from files, the cluster or its saved objects. See discover.go, scan.go,
//     live.go, saved.go.
//   - Convert: Turns each app into add-ons. A setting without an equivalent must call note, or refuse to exclude the
//     app. See application.go, kustomization.go, helmrelease.go, release.go, oci.go, oldtool.go, constants.go.
//     An app that would lose a protection is blocked; see protection.go. encrypted.go finds what SOPS encrypts in git.
//   - Link: Names the add-ons, and sets their dependsOn. See link.go.
//   - Write: Writes the definitions, the report and the hand-over script. See write.go, report.go, handover.go.
//
// --verify starts in verify.go.
//
// # Resuming a parent
//
// Each tool caches its sources, so the Resume step refreshes them, and stops if a fetch fails:
//
//   - Application: requests a hard refresh, which covers git, chart repositories and registries, and drops a sync that
//     the pause interrupted.
//   - ApplicationSet: refreshes its generators, and waits until the excluded Applications are deleted.
//   - Kustomization, HelmRelease, ResourceSet: has Flux fetch each source, chart and named input provider, and waits
//     until they are ready.
//
// # Dropped fields
//
// These fields are dropped without a note; harmless.go has the reason for each.
//
//   - an Application: info, revisionHistoryLimit, retry, allowEmpty, tool versions, passCredentials, skipTests.
//   - its syncOptions: ServerSideApply, ApplyOutOfSyncOnly, PruneLast, PrunePropagationPolicy,
//     Validate, RespectIgnoreDifferences, FailOnSharedResource, client-side apply migration.
//   - a Kustomization: intervals, timeout; wait and the list healthChecks, because an add-on checks all its objects.
//   - a HelmRelease: intervals, waits, history, install retries, cleanupOnFail, force, replace, serverSideApply,
//     disableOpenAPIValidation, disableTakeOwnership.
package importer
