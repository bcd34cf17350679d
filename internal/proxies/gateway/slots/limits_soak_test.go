//go:build soak

package slots_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil/testsize"
)

func TestSoakSiteLimitsHoldThroughFaults(t *testing.T) {
	simulate(t, 2, 7)
	simulate(t, 100, testsize.Pick[uint64](3, 150))
}
