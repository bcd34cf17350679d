//go:build soak

package slots_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakSiteLimitsHoldThroughFaults(t *testing.T) {
	simulate(t, 2, 7)
	simulate(t, 100, testutil.PickSize[uint64](3, 150))
}
