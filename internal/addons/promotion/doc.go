// Package promotion groups the packages that decide when a change to an add-on may be applied. It has no code.
// docs/addons/follow.md and docs/addons/rollouts.md describe the feature for users.
//
//	followed cluster                            following cluster
//
//	workload                                    credit
//	  | whether the pods run the change           | the commit that changed the Addon
//	  v                                           v
//	follow.Reader.Record                        follow.Reader.Pending
//	  | digests in the Addon's status             | the digests of the planned change
//	  v                                           v
//	NewReport --- GET /v1/rollouts ---> Judge
//	                                              | whether that cluster has run the change
//	                                              v
//	          window, FreezeSwitch ---> follow.Gate
//	                                              |
//	                                              v
//	                                            a hold, or the sync
//
// Package derived marks the rendered fields that depend on a secret, so that reports and plans can hide them.
//
// # Elsewhere
//
// api/server/internal/addonapi serves the report and the freeze.
//
// These components are in other folders:
//
//   - activities/gitsync chooses the commit that each Addon gets, in version.go and soaked.go.
//   - activities/addon calls the gate in hold.go, and records the digests in followers.go.
//   - workflows/addon waits for a hold to end.
//   - api/addons/v1alpha1 has the settings and the recorded histories.
package promotion
