// Package sweep holds the periodic checks for provider health, instance drift, expired and orphaned instances, and
// Proxies without a workflow. On a backend it deletes only orphaned instances and leaked resources. Any other
// change to an instance is left to the Proxy's workflow. To request such a change, the sweep signals the workflow
// or annotates the Proxy.
//
// # Orphans
//
// An orphan is deleted once it is 10 minutes old (--orphan-min-age), two consecutive complete sweeps have found it,
// and uncached reads confirm that:
//
//   - no Proxy has its UID, and no restored Proxy uses it;
//   - its owner, cluster and incarnation are unchanged; and
//   - its workflow is not running.
//
// If a read fails, two more sweeps must find it. Each sweep deletes at most 5 instances (--kill-budget, up to 50). It
// also releases as many unused Compute Engine and Hetzner addresses that no Proxy in any namespace owns, and EC2
// security groups and Hetzner firewalls that no instance uses; for those, one sweep suffices.
//
// # Age
//
// When an instance reaches replacement.maxAge, minus up to 10% jitter, the sweep requests a replacement, oldest first.
// It never overwrites a pending request. With hourly billing, the request is timed to the end of an hour.
//
// Age is the least urgent cause, so the sweep makes no request while 10% of the provider's proxies (at least one) are
// busy. A proxy is busy if it has a pending request, is neither Ready nor Unhealthy, or is Unhealthy after an age
// replacement. Paused and deleted proxies do not count.
//
// # Schedules
//
// The starter reconciles the Schedules at startup, when the providers file changes, and every 10 minutes. It changes
// only those with the memo key keeper, for the controllers that --only enables. A run is skipped if it would overlap
// another or is over a minute late. A provider's sweep fails after 50 seconds without a worker. An instance does not
// count as missing if its zone or host may not have been listed.
//
// sweep/objects also deletes the ProviderHealth of a removed provider, unless another tool's
// app.kubernetes.io/managed-by label is on it, the providers file is invalid, or --namespace is set.
package sweep
