//go:build soak

package addon_test

import (
	"strconv"
	"testing"
)

func TestSoakNothingDerivedFromASecretIsShown(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { checkDerivedValues(t, 100+seed, 60) })
	}
}
