//go:build soak

package checker_test

import (
	"math/rand/v2"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestSoakEveryEditIsListed(t *testing.T) {
	for range testutil.PickSize(20, 200) {
		checkRandomEdits(t, rand.Uint64())
	}
}
