// Package timeline records and queries what happened to add-ons and proxies.
//
// An Addon's recent syncs are already in its status.history. They are copied to the Store only when they drop
// out of that history or the Addon is deleted. Other entries come from watching the objects. No reconcile waits
// for the timeline.
//
// An add-on's last ten syncs are read from its status. The starter copies them to the ConfigMaps fairlead-activity-*
// in the system namespace when they leave the status, and writes the other entries there every three seconds. The
// timeline therefore survives restarts and the loss of Temporal's database.
//
//   - There are at most 32 ConfigMaps, which hold 16 MiB of entries before compression, or about 50,000 entries. Then
//     the oldest is overwritten. Nothing expires by age.
//   - A starter that is killed loses the last three seconds. Approvals, replacements, failed proxies, pool changes,
//     failures without a sync and the removals of proxies are not recorded while no starter runs.
//   - All components need the same --system-namespace, and it must exist, also with --only proxies.
//
// Creating proxies and pools records nothing. If more than five proxies of one pool fail, recover, or are removed or
// replaced within three seconds, they share one entry, which names five of them and gives the first reason. If proxies
// keep failing and recovering, their health entries are merged and written only every five minutes, so that they do
// not displace the others.
package timeline
