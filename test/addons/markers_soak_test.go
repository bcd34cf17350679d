//go:build soak

package addons_test

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// TestSoakViewsNameTheRunningCommit plays every step of markers_test.go in a random order, for each place of a
// definition. FAIRLEAD_SEED repeats a run.
func TestSoakViewsNameTheRunningCommit(t *testing.T) {
	parallelUnlessLong(t)

	given, _ := strconv.ParseUint(os.Getenv("FAIRLEAD_SEED"), 10, 64)
	seed := cmp.Or(given, rand.Uint64())
	t.Logf("FAIRLEAD_SEED=%d", seed)

	scenarios := map[string]func(operator){}

	for i, where := range []definedIn{definedByHand, definedBesideSource, definedInAnotherPlace} {
		scenarios["markers-"+string(where)] = func(o operator) {
			m := newMarkedAddon(o, seed+uint64(i), where)
			steps := m.steps()

			for range testutil.PickSize(2, 10) {
				for _, n := range m.random.Perm(len(steps)) {
					steps[n]()
				}
			}
		}
	}

	together(t, scenarios, startReleases(ownEnv(t)).play)
}
