package legacy

import (
	"fmt"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// A release's tests run after its sync has completed, so that drift is corrected while the release becomes
// healthy. The status records that they are pending, and a later reconcile that finds nothing to change runs them.

// testWindow limits a run of the tests. Each hook also has its own timeout.
const testWindow = 24 * time.Hour

// testsOnceSynced returns the state of the tests for the status that reports the previewed content as applied.
func (s *State) testsOnceSynced(c wire.AddonClaim) wire.AddonTests {
	p, tests := s.Work.Preview, s.Stored.Tests
	released := s.Stored.AppliedHash != p.Hash || s.Sync != nil && (p.Lifecycle == wire.LifecycleInstall || p.Lifecycle == wire.LifecycleUpgrade)
	switch {
	case !c.Test, p.Rollback.Revision > 0:
		return wire.AddonTests{}
	case released:
		return wire.AddonTests{Result: wire.TestsPending, Run: s.Stored.Sequence + 1, RollsBack: p.Lifecycle == wire.LifecycleUpgrade}
	case tests.Result == "", tests.Result == wire.TestsFailed && s.requested(c):
		// The release was running before the tests were requested, so a failure does not roll it back.
		return wire.AddonTests{Result: wire.TestsPending, Run: s.Stored.Sequence + 1}
	}
	return tests
}

// withTests adds the state of the tests to the status of a cluster that matches the source.
func withTests(status wire.AddonStatus, tests wire.AddonTests) wire.AddonStatus {
	status.Tests = tests
	switch tests.Result {
	case wire.TestsPending:
		status.Message = clip("the tests have not finished; " + status.Message)
	case wire.TestsFailed:
		status.Phase, status.Message = wire.AddonError, clip("the tests failed, and a sync runs them again: "+tests.Message)
	}
	return status
}

// testsDue reports whether the applied release is ready for its tests.
func (s *State) testsDue() bool {
	return s.Stored.Tests.Result == wire.TestsPending && s.Stored.Health.Status == wire.Healthy
}

// postponedTests returns the status of tests that wait for the end of a freeze. They get a new run, so that a result
// from during the freeze does not count.
func (s *State) postponedTests(c wire.AddonClaim, phase, message string) wire.AddonStatus {
	status := s.planned(c, phase, message)
	if s.Stored.Hold.Reason == "" {
		status.Tests.Run = s.Stored.Sequence + 1
	}
	return status
}

// nextOfTests returns the step that follows once the status shows that the cluster matches the source.
func nextOfTests(s State, c wire.AddonClaim, now time.Time) Step {
	switch {
	case !s.testsDue():
		return Step{Kind: Park}
	case s.Work.Tested == nil:
		return Step{Kind: Test}
	}
	tests, failure := s.Stored.Tests, s.Work.Tested.Failed
	tests.Result = wire.TestsPassed
	if failure != "" {
		tests.Result, tests.Message = wire.TestsFailed, clip(failure)
	}
	s.Stored.Tests = tests
	status := s.synced(c, s.Work.Preview.Health, s.Work.Preview.Inventory)
	status.Sequence++
	step := Step{Kind: Publish, Status: status, Render: s.Work.Preview.Render}
	if failure != "" {
		failure = clip("the tests failed: " + failure)
		if tests.RollsBack && remediates(c, wire.LifecycleUpgrade) {
			step = s.startRollback(c, s.Work.Preview.Hash, failure, fmt.Sprint("test-", tests.Run))
		}
		step.Ended = new(s.historyEntry(wire.OutcomeFailed, failure, now))
	}
	step.Ran = &s.Work.Tested.Ran
	return step
}

func (r *run) test(ctx workflow.Context, claim wire.AddonClaim) error {
	in := wire.AddonTestInput{Addon: r.addon, Generation: claim.Generation, Run: r.state.Stored.Tests.Run}
	var tested wire.AddonTested
	if err := r.runLong(ctx, claim, withTestOptions(ctx), wire.ActivityAddonTest, in, &tested); err != nil {
		return r.handleFailure(ctx, err, claim)
	}
	r.state.Work.Tested = &tested
	r.setOperationFailure("")

	if tested.Failed != "" {
		r.setOperationFailure("the tests failed: " + tested.Failed)
	}

	return nil
}
