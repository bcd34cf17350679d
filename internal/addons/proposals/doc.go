// Package proposals groups the packages that write to a git host: commits, pull requests and commit statuses. It has no
// code. docs/addons/gitops.md and docs/addons/commit-statuses.md describe the feature for users.
//
//	edit through the HTTP API
//	  |
//	  v                the push is refused
//	Editor ---------------------------> a branch fairlead-NAME-SUFFIX
//	  | push                                     |
//	  v                 a person merges          v
//	the GitSync's branch <-------------------- PullRequests
//	  |
//	  v
//	activities/gitsync       updates the Addons, which then sync
//	  |
//	  v
//	StatusReporter    posts each add-on's outcome on the commit
//
// An annotation on the GitSync stores each open proposal, and the same person's later edits add commits to its branch.
// Refresher keeps its description up to date, and records its merge for the history.
//
// # Elsewhere
//
// api/server/internal/addonapi has the routes, and internal/addons/checker describes the change in a pull request,
// which source.Preview renders.
//
// These components are in other folders:
//
//   - internal/addons/request is the contract between the API and the editor, and its package checkout reads the definitions.
//   - internal/addons/git fetches and pushes, and activities/gitsync applies the commits.
//   - internal/addons/definition parses a definition, and cmd/addoncli has the commands.
package proposals
