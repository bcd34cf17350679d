//go:build soak

package slots_test

import "testing"

func TestSoakSiteLimitsHoldThroughFaults(t *testing.T) { simulate(t, 100, 150) }
