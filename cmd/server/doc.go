// Package server implements `fairlead server`, which runs the whole stack on one machine. `fairlead dev` builds on it.
//
// Start at Command in server.go. The package also keeps the state directory usable for years: it writes backups
// (backups.go), watches the disk (diskspace.go), finds the server binaries that can open the data (binaries.go), and
// prepares that data for new versions (upgrade.go).
//
// # Disk space
//
// The free space is checked every 10 seconds, and etcd is defragmented once a day. Each entry of the state directory
// has a bound:
//
//   - temporal: --temporal-max-size, 256Mi by default. Above it, the oldest closed workflow runs are deleted before
//     their retention ends. Each entry that comes and goes in a vendor's list adds about 74 kB.
//   - etcd: the number of objects, plus log files of 64 MB: two, the next one, and any that no snapshot covers yet.
//   - leases.db: the number of leases and sessions. It is compacted after 8 MiB of changes, or more if it is large.
//   - log: 16 MiB for each server.
//   - backups: --keep-backups daily files, as many from before the installation was emptied, and two copies from
//     before upgrades.
//
// While less than 256 MiB are free, Fairlead deletes these in order, until there is enough space. It never deletes a
// backup or the newest copy for that.
//
//  1. temporal/damaged.
//  2. The older backups/before-upgrade-TIME.
//  3. Workflow history beyond 16 MiB.
//
// Temporal's file reuses free space, but never shrinks. If it has twice the size that applies, Fairlead restarts
// Temporal with an empty database, at most once an hour. That also bounds it on a disk that is too slow for the
// deletions.
//
// # Backups
//
// An empty installation never displaces the last backup that has objects:
//
//   - A new server has no object, and no change to its initial files: No backup is written yet.
//   - You deleted the last pool, proxy or add-on: Backups continue. The last one with objects is renamed to
//     before-emptied-TIME.backup; --keep-backups of those are retained.
//   - etcd was lost, and the latest backup has objects: No backup is written or deleted, and the backup row is Down
//     until you restore.
//   - etcd was lost, and you create a pool instead of restoring: The latest backup is renamed to
//     fairlead-DATE-ID.backup, and retained until you delete it.
//
// # Upgrades
//
// The last two copies from before an upgrade are retained. For a new minor version of etcd, the objects move into a
// new database, which runs the previous etcd from etcd/program. A new version of Temporal starts with an empty
// database, unless its schema is known to be the same.
package server
