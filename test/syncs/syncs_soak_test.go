//go:build soak

package syncs_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/internal/pkg/testutil"
)

// TestSoakDisturbedSyncs installs and upgrades add-ons with Kubernetes' own Deployment, ReplicaSet and Job controllers,
// and plays the kubelet. A seed draws an add-on's settings and one or two events, such as an edit, a cancellation, a refused
// write or a killed worker, each at a hook, a write, the health wait or the chart's tests. An edit may change no object,
// set skipHooks, or raise or lower a timeout. A quarter of the add-ons track a git branch, and get one sweep for each
// push; they run after the others.
//
// Besides the final state, each run checks that:
//   - an upgrade that can be rolled back, or its successor, succeeds only after its health check;
//   - no wait times out before its edited deadline;
//   - a change without writes or hooks keeps the deadline, and needs no approval;
//   - the status shows a change in the source while a hook, a test or the health wait lasts.
//
// These variables change a run:
//   - SYNC_SEED is the first seed, and SYNC_RUNS the number of seeds.
//   - SYNC_PARALLEL (30) is how many seeds run at once, on one stack.
//   - SYNC_CONTROL=1 omits the events.
//   - SYNC_UNCONFINED=1 omits serviceAccountRef, so that a typo postpones the prunes of all add-ons instead of two others.
//     This is slower.
//   - SYNC_STALL_SECONDS (150) is how long a wrong state must last without any change to be a finding, or four times that
//     while other add-ons advance. It also applies to the gate.
//
// A failing run prints its findings and its timeline. With go test -artifacts -outputdir DIR, every timeline and the logs
// of the servers are retained.
func TestSoakDisturbedSyncs(t *testing.T) {
	first := setting(t, "SYNC_SEED", rand.IntN(1_000_000))
	count := setting(t, "SYNC_RUNS", testutil.PickSize(30, 200))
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
