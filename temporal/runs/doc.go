// Package runs searches and cleans up the workflow runs that Temporal stores. It finds the run that explains an
// object's state (lastrun.go), bounds the closed runs (retention.go), terminates operations that never started
// (unstarted.go), and records the workflows whose task keeps failing (stalled_*.go).
package runs
