// Package harness has what the chaos runs share: seeded random streams, supervised processes, interruptions of
// workflows, and checks of their histories.
package harness
