// Package proposals writes to a git host: commits, pull requests and commit statuses. docs/addons/gitops.md and
// docs/addons/commit-statuses.md describe the feature for users.
//
//	edit through the HTTP API
//	  |
//	  v                the push is refused
//	Editor ----------------------------------> a branch fairlead-NAME-SUFFIX
//	  | push                                     |
//	  v                 a person merges          v
//	the GitSync's branch <-------------------- PullRequests
//	  |
//	  v
//	activities/gitsync    updates the Addons, which then sync
//	  |
//	  v
//	StatusReporter        posts each add-on's outcome on the commit
//
// Start at Editor in editor.go, which implements request.Editor, or at StatusReporter in commitstatus_reporter.go.
//
// An annotation on the GitSync stores each open proposal, and the same person's later edits add commits to its branch.
// Refresher keeps its description up to date, and records its merge for the history. Package checker describes the
// change in a pull request.
//
// StatusReporter only observes Addons and GitSyncs, so a git host's failure cannot delay a sync.
//
// # Commit statuses on GitLab
//
// GitLab takes a branch's newest pipeline for its state and its artifacts, so Fairlead adds none there for an older
// commit. Each kind of commit gets its status in this pipeline:
//
//   - the tip of the GitSync's branch, or a former tip with a pipeline there: the one on that branch.
//   - another one with a pipeline, such as a merged commit: its newest.
//   - one without, such as an older commit of a push: a new one on the ref fairlead-statuses, which is not a branch.
//
// # Failures to post a commit status
//
// The API's leader posts the statuses, and no sync waits for it. After a failure, a GitSync sends one request at a
// time, at intervals that grow to 2 minutes, or as a rate limit requires. The failure needs attention, and notifies
// after 2 minutes.
//
// What is posted and what is due is in the GitSync's annotation fairlead.rendimiento.ai/commit-statuses, so a restart
// loses nothing. A crash can repeat up to four statuses. After an outage, each add-on's latest commit gets its status,
// and so do up to 200 earlier ones.
package proposals
