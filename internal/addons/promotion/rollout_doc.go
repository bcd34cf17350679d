// Package rollout decides whether the followed clusters have run a change to an add-on, and stores the freeze.
// docs/addons/follow.md describes the rules for users.
//
// Start at standing.go, whose table lists what a followed cluster's history can say about one edit. Judge.Verdict in
// judge.go is the entry point. It splits a change into edits (edit.go), and takes three steps:
//
//  1. gather.go collects the evidence for each edit. Its value may have run in the followed cluster's sources (inputs.go)
//     or renders (rendered.go, evidence.go). Otherwise a counterpart may have (counterpart.go, trace.go). timeline.go
//     finds the edit's commit, and outcome.go how that commit has fared there.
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
