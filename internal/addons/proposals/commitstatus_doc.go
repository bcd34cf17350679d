// Package commitstatus reports on each commit what has become of the add-ons that it changed. It only observes Addons
// and GitSyncs, so a git host's failure cannot delay a sync. It also has the client for pull requests on the same hosts.
//
// # GitLab
//
// GitLab takes a branch's newest pipeline for its state and its artifacts, so Fairlead adds none there for an older
// commit. Each kind of commit gets its status in this pipeline:
//
//   - the tip of the GitSync's branch, or a former tip with a pipeline there: the one on that branch.
//   - another one with a pipeline, such as a merged commit: its newest.
//   - one without, such as an older commit of a push: a new one on the ref fairlead-statuses, which is not a branch.
//
// # Failures
//
// The API's leader posts the statuses, and no sync waits for it. After a failure, a GitSync sends one request at a
// time, at intervals that grow to 2 minutes, or as a rate limit requires. The failure needs attention, and notifies
// after 2 minutes.
//
// What is posted and what is due is in the GitSync's annotation fairlead.rendimiento.ai/commit-statuses, so a restart
// loses nothing. A crash can repeat up to four statuses. After an outage, each add-on's latest commit gets its status,
// and so do up to 200 earlier ones.
package proposals
