// Package backup implements `fairlead backup` and `fairlead restore`.
//
// Start at backup.go: collect.go reads the objects, and file.go defines the format. A restore starts at restore.go:
// plan.go compares the file with the cluster and refuses conflicts before apply.go writes anything. server.go and
// serverrestore.go add the files of fairlead server. takeover.go asks before a restore takes over an installation's
// instances, or the tokens and the CA that generated.go handles.
package backup
