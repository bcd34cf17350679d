// Package gitsync holds the activities that make Addons match the definition files of a GitSync.
//
// Start at gitsync.go. A GitSync's workflow, in workflows/gitsync, only writes Addon objects; each Addon's own
// workflow then syncs it. A run calls these activities, and continues as new:
//
//   - Fetch: Reads the definitions at the tip of the branch, and compares them with the cached Addons, or with the API
//     server's before a removal. If nothing differs, it writes the status, and Apply is skipped. See steps.go,
//     existing.go, plan.go.
//   - Apply: Writes the Addons, dependencies first, and deletes those whose definition is gone. A mass removal waits
//     for approval, and an uninstall for the followed clusters. See apply.go, order.go, remove.go, uninstall.go.
//   - AwaitChange: Polls git until it finds a change, without adding history. A signal ends the wait. See gitsync.go.
//
// # Pins
//
// A folder that is broken, or has helmCharts or remote resources, is not built for this. Its pin moves with any file
// in it except *.md, and with the files and folders that its kustomizations name. If one of those is a symlink, it
// moves with every commit.
package gitsync
