// Package pool reconciles ProxyPools: it reads a pool, its list and its members, plans the
// changes with pure functions, applies them, and writes the pool's status.
//
// Start at Activities.Plan in steps.go. pool.go gathers a snapshot of the pool, with the list that source.go
// loads from a Secret or a URL (download.go). plan.go decides the changes, apply.go writes them, and status.go reports
// the result.
package pool
