//go:build soak

package syncs_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/internal/testutil/testsize"
)

func TestSoakDisturbedSyncs(t *testing.T) {
	first := setting(t, "SYNC_SEED", rand.IntN(1_000_000))
	count := setting(t, "SYNC_RUNS", testsize.Pick(30, 200))
	t.Logf("SYNC_SEED=%d SYNC_RUNS=%d", first, count)

	// The sweeps that find pushes would hide a missed change of any other add-on, so those seeds run afterwards.
	var edited, pushed []scenario

	for i := range count {
		sc := draw(first + i)
		sc.unconfined = setting(t, "SYNC_UNCONFINED", 0) != 0

		if setting(t, "SYNC_CONTROL", 0) != 0 {
			sc.events = nil
		}

		if sc.tracksBranch {
			pushed = append(pushed, sc)
		} else {
			edited = append(edited, sc)
		}
	}

	s := startStack(t)
	s.playAll(t, edited)
	s.playAll(t, pushed)
}

func (s *stack) playAll(t *testing.T, scenarios []scenario) {
	// A kill delays every running activity until its heartbeat times out. Those delays overlap if the kills come first.
	var killing, others []scenario

	for _, sc := range scenarios {
		if sc.has(killWorker) {
			killing = append(killing, sc)
		} else {
			others = append(others, sc)
		}
	}

	var runs errgroup.Group

	runs.SetLimit(setting(t, "SYNC_PARALLEL", 30))

	for _, sc := range slices.Concat(killing, others) {
		runs.Go(func() error {
			s.play(t, sc)
			return nil
		})
	}

	must(t, runs.Wait())
}
