// Package runhistory searches and cleans up the workflow runs that Temporal stores. It finds the run that explains an
// object's state (lastrun.go), bounds the closed runs (retention.go), and terminates operations that never started
// (unstarted.go).
package runs
