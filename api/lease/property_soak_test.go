//go:build soak

package lease_test

import "testing"

func TestSoakRandomLives(t *testing.T) { simulateSeeds(t, 0, 64) }
