//go:build soak

package addon_test

import (
	"strconv"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakNothingDerivedFromASecretIsShown(t *testing.T) {
	for seed := range testutil.PickSize[uint64](1, 10) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { checkDerivedValues(t, 100+seed, 60) })
	}
}
