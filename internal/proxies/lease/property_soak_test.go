//go:build soak

package lease_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakRandomLives(t *testing.T) { simulateSeeds(t, 0, testutil.PickSize[uint64](24, 64)) }
