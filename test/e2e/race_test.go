//go:build race

package e2e

// With -race, the binary under test is also built with the race detector. It exits with an error if it finds a
// race.
func init() { buildFlags = append(buildFlags, "-race") }
