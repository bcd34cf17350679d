//go:build soak

package lease_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil/testsize"
)

func TestSoakRandomLives(t *testing.T) { simulateSeeds(t, 0, testsize.Pick[uint64](24, 64)) }
