// Package watch signals an add-on's workflow when the cluster no longer agrees with the add-on's status, so that an idle
// or waiting add-on adds nothing to its history. Each worker runs three watchers:
//
//   - Drift (drift.go) finds the objects that differ from the stored render.
//   - Values (values.go) finds changes to the Secrets and ConfigMaps that an add-on reads.
//   - Waits (waits.go) finds the end of a wait for a freeze, a window, an uninstall, a missing object or health.
//
// They confirm a change with the checks of the activities, which in turn read object versions from the watches
// (versions.go). Kinds watches the metadata of the objects that have the add-on label, and SnapshotReader lists the
// Addons again only after one has changed.
package watch
