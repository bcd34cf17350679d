//go:build soak

package sops_test

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// TestSoakEditedFilesAreJudgedAsBySops draws a random seed. SOPS_SEED repeats one.
func TestSoakEditedFilesAreJudgedAsBySops(t *testing.T) {
	seed, err := strconv.ParseUint(os.Getenv("SOPS_SEED"), 10, 64)
	if err != nil {
		seed = rand.Uint64()
	}

	t.Logf("SOPS_SEED=%d", seed)
	compareWithSops(t, seed, testutil.PickSize(100, 2000))
}
