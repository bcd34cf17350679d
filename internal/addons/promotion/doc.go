// Package promotion decides whether the followed clusters have run a change to an add-on, and stores the freeze. Its
// package follow reads the digests of a change, and has the gate that holds it. docs/addons/follow.md and
// docs/addons/rollouts.md describe the feature for users.
//
//	followed cluster                     following cluster
//
//	workload                             attribution
//	  | whether the pods run the change    | the commit that changed the Addon
//	  v                                    v
//	follow.Reader.Record                 follow.Reader.Pending
//	  | digests in the Addon's status      | the digests of the planned change
//	  v                                    v
//	NewReport ---- GET /v1/rollouts ---> Judge
//	                                       | whether that cluster has run the change
//	                                       v
//	           window, FreezeSwitch ---> follow.Gate
//	                                       |
//	                                       v
//	                                     a hold, or the sync
//
// activities/gitsync chooses the commit that each Addon gets, in version.go and soaked.go. activities/addon calls the
// gate in hold.go, and records the digests in followers.go.
//
// # The judge
//
// Start at standing.go, whose table lists what a followed cluster's history can say about one edit. Judge.Verdict in
// judge.go is the entry point. It splits a change into edits (edit.go), and takes three steps:
//
//  1. gather.go collects the evidence for each edit. Its value may have run in the followed cluster's sources (inputs.go)
//     or renders (rendered.go, evidence.go). Otherwise a counterpart may have (counterpart.go, trace.go). timeline.go
//     finds the edit's commit, and commitoutcome.go how that commit has fared there.
//  2. rules.go adds the objections for definitions with the field clusters. rejections.go records the rejected edits.
//  3. standing.go words the verdict from the worst finding.
//
// A verdict then waits until the followed cluster has read git as far as this one. supplier.go also waits for the add-ons
// that deploy a change's ConfigMaps.
//
// report.go builds what a cluster serves to its followers, and remote.go reads it. content.go and fields.go record the
// histories in that report. commits.go has the rules for an add-on that has no such history.
// imposed.go and dropped.go record on an Addon the holds and dependencies that outlast its GitSync or definition.
package promotion
