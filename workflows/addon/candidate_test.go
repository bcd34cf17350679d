package addon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/operation"
)

const (
	migration = hooked + "pre-upgrade/1"
	writes    = applied + wire.PartRest
	postHook  = hooked + "post-upgrade/0"
	verified  = wire.ActivityAddonVerify
	tested    = wire.ActivityAddonTest
)

func edit(o *fake)         { o.content = "v3" }
func editWithTypo(o *fake) { o.content = typo }

func editThatWaits(o *fake) {
	o.content = "v3"
	o.claim.ManualSync = true
}

func crashes(o *fake) {
	o.verify = func(wire.AddonVerifyInput) wire.AddonHealth {
		return wire.AddonHealth{Status: "Degraded", Passed: o.live != "v2"}
	}
}

func failsTests(o *fake) {
	o.claim.Test = true
	o.claim.Testable = "demo-v2"
	o.testFails = "no answer"
}

// edited changes the fake as an edit of the spec does.
func (o *fake) edited(how func(*fake)) {
	o.mu.Lock()
	defer o.mu.Unlock()

	how(o)
	o.claim.Generation++
	o.claim.Inputs = fmt.Sprint("edit", o.claim.Generation)
}

// editDuring edits the fake and signals the workflow while the named activity runs. The signal arrives together with
// the activity's result.
func (o *fake) editDuring(name string, how func(*fake)) func(*testsuite.TestWorkflowEnvironment) {
	return func(env *testsuite.TestWorkflowEnvironment) {
		wake(env)

		o.fail = func(called string) error {
			if called == name {
				o.fail = nil
				o.edited(how)
				o.signalsResult.Store(true)
			}

			return nil
		}
	}
}

// expectHistory compares the entries after the install.
func (o *fake) expectHistory(t *testing.T, want string) {
	t.Helper()

	var entries []string
	for _, e := range o.history[1:] {
		entries = append(entries, strings.TrimPrefix(e.Revision, "demo-")+" "+e.Outcome)
	}

	if got := strings.Join(entries, ", "); got != want {
		t.Errorf("history = %q, want %q; statuses:\n%s", got, want, strings.Join(o.statuses, "\n"))
	}
}

func TestEditDuringAnUpgrade(t *testing.T) {
	sound := func(*fake) {}

	for name, test := range map[string]struct {
		v2             func(*fake)
		during         string
		edit           func(*fake)
		history, phase string
	}{
		"takes over before the first write":    {sound, migration, edit, "v2 Stopped, v3 Succeeded", wire.AddonSynced},
		"takes over only if it may run":        {sound, migration, editThatWaits, "v2 Succeeded", wire.AddonOutOfSync},
		"strands no writes":                    {sound, writes, editThatWaits, "v2 Succeeded", wire.AddonOutOfSync},
		"strands no writes with a typo":        {sound, writes, editWithTypo, "v2 Succeeded", wire.AddonError},
		"goes before the rollback":             {crashes, verified, edit, "v2 Failed, v3 Succeeded", wire.AddonSynced},
		"cancels no rollback if it waits":      {crashes, verified, editThatWaits, "v2 Failed, v1 Succeeded", wire.AddonOutOfSync},
		"cancels no rollback with a typo":      {crashes, verified, editWithTypo, "v2 Failed, v1 Succeeded", wire.AddonError},
		"turns the rollback off":               {crashes, postHook, func(o *fake) { o.claim.RollbackAfter = 0 }, "v2 Succeeded", wire.AddonSynced},
		"turns the rollback off at the end":    {crashes, verified, func(o *fake) { o.claim.RollbackAfter = 0 }, "v2 Failed, v2 Succeeded", wire.AddonSynced},
		"skips no tests if it waits":           {failsTests, writes, editThatWaits, "v2 Succeeded, v2 Failed, v1 Succeeded", wire.AddonOutOfSync},
		"skips no tests with a typo":           {failsTests, writes, editWithTypo, "v2 Succeeded, v2 Failed, v1 Succeeded", wire.AddonError},
		"cancels no rollback for failed tests": {failsTests, tested, editThatWaits, "v2 Succeeded, v2 Failed, v1 Succeeded", wire.AddonOutOfSync},
		"turns the tests off":                  {failsTests, writes, func(o *fake) { o.claim.Test = false }, "v2 Succeeded", wire.AddonSynced},
		"requires an approval for it":          {sound, migration, func(o *fake) { o.claim.ManualSync = true }, "v2 Stopped", wire.AddonOutOfSync},
		"suspends it":                          {sound, migration, func(o *fake) { o.claim.Suspended = true }, "v2 Stopped", wire.AddonSuspended},
		"requests a rollback":                  {sound, postHook, func(o *fake) { o.claim.RollbackRequest = 1 }, "v2 Stopped", wire.AddonOutOfSync},
	} {
		t.Run(name, func(t *testing.T) {
			o, state := beforeUpgrade(t)
			o.hooks = jobs
			test.v2(o)

			o.runOnce(t, state, o.editDuring(test.during, test.edit))
			o.expectHistory(t, test.history)
			o.expectPhase(t, test.phase)

			if len(o.hookRuns) < len(o.ran) {
				t.Errorf("the hooks %q ran, but the status lists %+v", o.ran, o.hookRuns)
			}
		})
	}
}

func TestFinishedSyncDoesNotReportTheGenerationOfACandidate(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.hooks = jobs
	own := o.claim.Generation

	var reported []int64

	o.adjust = func(*wire.AddonPreview) {
		if st := o.claim.Stored; st.Phase == wire.AddonSynced && st.AppliedHash == "v2" {
			reported = append(reported, st.ObservedGeneration)
		}
	}
	o.runOnce(t, state, o.editDuring(writes, editThatWaits))

	if !slices.Equal(slices.Compact(reported), []int64{own}) {
		t.Errorf("v2 was Synced with the generations %v, want %d", reported, own)
	}
}

func TestStatusIdentifiesTheCandidate(t *testing.T) {
	claim := wire.AddonClaim{Generation: 3}

	for name, test := range map[string]struct {
		preview *wire.AddonPreview
		err     error
		want    wire.AddonSync
	}{
		"planned":          {preview: &wire.AddonPreview{Revision: "r3", Hash: "v3"}, want: wire.AddonSync{Next: "r3", NextGeneration: 3, NextHash: "v3"}},
		"with a typo":      {err: &stepError{change: wire.AddonChange{Revision: "r3"}}, want: wire.AddonSync{Next: "r3", NextGeneration: 3}},
		"not rendered yet": {err: &stepError{inconclusive: true}},
	} {
		var s State

		earlier := wire.AddonStatus{Sync: &wire.AddonSync{Next: "r2", NextGeneration: 2, NextHash: "v2"}}

		if got, _ := s.beside(claim, earlier, s.candidateOf(claim, point{}, test.preview, test.err)); *got.Sync != test.want {
			t.Errorf("%s: status.sync = %+v, want %+v", name, *got.Sync, test.want)
		}
	}
}

func TestSuspendedSyncResumesItsPinnedRender(t *testing.T) {
	for during, want := range map[string][]string{migration: {"v1", "v3"}, postHook: {"v1", "v2", "v3"}} {
		o, state := beforeUpgrade(t)
		o.hooks = jobs
		o.claim.RollbackAfter = 0
		state = o.runOnce(t, state, o.editDuring(during, func(o *fake) { o.claim.Suspended = true }))

		o.claim.Suspended = false
		o.edited(edit)
		o.runOnce(t, state, wake)

		if !slices.Equal(o.deployed, want) || len(o.history) != len(want)+1 {
			t.Errorf("suspended during %s: deployed %v with the history %+v, want %v and one stop", during, o.deployed, o.history, want)
		}
	}
}

func TestRevertEndsASuspendedSyncThatHasNotWritten(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.hooks = jobs
	o.claim.ManualSync = true
	o.approve("plan-v2-over-v1-0", "ann")
	state = o.runOnce(t, state, o.editDuring(migration, func(o *fake) { o.claim.Suspended = true }))

	// After an interrupted upgrade, the plan of a revert has the hooks of another one.
	o.claim.Suspended = false
	o.adjust = func(p *wire.AddonPreview) {
		if p.Hash == "v1" {
			p.Hooks = jobs
			p.PlanHash = "revert"
		}
	}

	for _, content := range []string{"v1", "v3"} {
		o.edited(func(o *fake) { o.content = content })
		state = o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonOutOfSync)
		o.expectHistory(t, "v2 Stopped")
	}
}

func TestFailedHookIsNotRepeatedWhileItsFixNeedsAPerson(t *testing.T) {
	for name, fix := range map[string]func(*fake){"approval": editThatWaits, "typo": editWithTypo} {
		runs := 0

		o, state := beforeUpgrade(t)
		o.hooks = jobs[3:4]
		o.claim.RollbackAfter = 0
		o.approve("plan-v2-over-v1-0", "ann")
		o.hook = func(wire.AddonHookInput) wire.AddonHookResult {
			runs++

			return wire.AddonHookResult{Failed: "exit 1"}
		}
		state = o.runOnce(t, state, wake)

		o.edited(fix)
		o.runOnce(t, o.runOnce(t, state, wake), func(env *testsuite.TestWorkflowEnvironment) {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, nil) }, time.Hour)
		})

		if runs != 1 {
			t.Errorf("%s: the hook ran %d times, want once; statuses: %q", name, runs, o.statuses)
		}
	}
}

func TestFailedSyncIsRetriedBesideAWaitingChangeOnlyIfItHasWritten(t *testing.T) {
	for fails, want := range map[string]string{migration: "v2 Failed", writes: "v2 Failed, v2 Succeeded"} {
		o, state := beforeUpgrade(t)
		o.hooks = jobs
		o.claim.RollbackAfter = 0
		o.approve("plan-v2-over-v1-0", "ann")
		o.fail = failing(fails, wire.FailurePermanent)
		state = o.runOnce(t, state, wake)

		t.Log("the fix is offered before another attempt")

		o.fail = nil
		o.edited(editThatWaits)
		state = o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonOutOfSync)
		o.expectHistory(t, "v2 Failed")

		o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
			env.RegisterDelayedCallback(func() { env.SignalWorkflow(wire.SignalChanged, nil) }, time.Hour)
		})
		o.expectPhase(t, wire.AddonOutOfSync)
		o.expectHistory(t, want)
	}
}

// slowly makes the first call of an activity take an hour, and edits the fake after two seconds.
func slowly[In, Out any](o *fake, name string, run func(context.Context, In) (Out, error), how func(*fake)) func(*testsuite.TestWorkflowEnvironment) {
	const anything = "mock.Anything"

	return func(env *testsuite.TestWorkflowEnvironment) {
		var late Out

		wake(env)
		env.OnActivity(name, anything, anything).After(time.Hour).Return(late, nil).Once()
		env.OnActivity(name, anything, anything).Return(run)
		env.RegisterDelayedCallback(func() {
			o.edited(how)
			env.SignalWorkflow(wire.SignalChanged, nil)
		}, 2*time.Second)
	}
}

func TestFixTakesOverFromABlockedWrite(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.runOnce(t, state, slowly(o, wire.ActivityAddonApply, o.applied, edit))
	o.expectHistory(t, "v2 Stopped, v3 Succeeded")

	if want := "Syncing: 1 objects; demo-v3 waits for this sync"; !slices.Contains(o.statuses, want) {
		t.Errorf("statuses = %q, want %q among them", o.statuses, want)
	}
}

func TestFinishedWritesWithdrawThePlanThatWasOfferedBesideThem(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.runOnce(t, state, slowly(o, wire.ActivityAddonApply, o.applied, func(o *fake) {
		edit(o)
		o.claim.ManualSync = true
	}))

	first := slices.IndexFunc(o.statuses, func(s string) bool { return strings.Contains(s, "to become healthy") })
	if first < 1 || !strings.Contains(o.statuses[first-1], "waiting for approval") || strings.Contains(o.statuses[first], "waiting for approval") {
		t.Errorf("want an offer during the blocked writes, and none in the first status after them:\n%s", strings.Join(o.statuses, "\n"))
	}
}

func TestFixDoesNotWaitForAHookThatHasTimedOut(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.hooks = jobs[3:4]
	o.claim.Hook.Reason = wire.HookTimedOut
	o.runOnce(t, state, slowly(o, wire.ActivityAddonHook, o.runHook, edit))
	o.expectHistory(t, "v2 Stopped, v3 Succeeded")

	if len(o.hookRuns) != 1 || slices.Contains(o.calls, deletedStalled) {
		t.Errorf("hook results = %+v, activities = %q; want the old hook left running", o.hookRuns, o.calls)
	}
}

func TestPreviewWithoutAResultIsRepeatedWhileAHookRuns(t *testing.T) {
	var outage sync.Once

	o, state := beforeUpgrade(t)
	o.hooks = jobs[1:2]

	start := slowly(o, wire.ActivityAddonHook, o.runHook, func(o *fake) {
		edit(o)
		o.claim.Hook.Reason = wire.HookWorking
		o.fail = func(name string) (err error) {
			if name == wire.ActivityAddonPreview {
				outage.Do(func() { err = failure(wire.FailureLost) })
			}

			return err
		}
	})

	o.runOnce(t, state, func(env *testsuite.TestWorkflowEnvironment) {
		start(env)
		env.RegisterDelayedCallback(func() {
			o.edited(func(o *fake) { o.claim.Hook.Reason = wire.HookTimedOut })
			env.SignalWorkflow(wire.SignalChanged, nil)
		}, 2*candidateTimeout)
	})

	namesBoth := func(status string) bool {
		return strings.Contains(status, "hook 1 of 1") && strings.Contains(status, "demo-v3 waits")
	}
	if !slices.ContainsFunc(o.statuses, namesBoth) {
		t.Errorf("no status names the edit while the hook runs:\n%s", strings.Join(o.statuses, "\n"))
	}
}

func TestSkippingAPostHookFinishesTheSync(t *testing.T) {
	o, state := beforeUpgrade(t)
	o.hooks = jobs[3:4]

	o.runOnce(t, state, slowly(o, wire.ActivityAddonHook, o.runHook, func(o *fake) {
		editWithoutWrites(o)
		o.claim.Hook.Reason = wire.HookTimedOut
	}))
	o.expectHistory(t, "v3 Succeeded")

	if got := o.history[len(o.history)-1].Message; got != "1 objects" {
		t.Errorf("the history entry says %q, want the changes that the sync has written", got)
	}
}

func TestNewSettingsRestartTheRunningStep(t *testing.T) {
	t.Run("prune", func(t *testing.T) {
		o, state := beforeUpgrade(t)
		o.claim.Prune = true
		o.runOnce(t, state, slowly(o, wire.ActivityAddonApply, o.applied, func(o *fake) { o.claim.Prune = false }))
		o.expectHistory(t, "v2 Succeeded")
	})

	t.Run("hookTimeout", func(t *testing.T) {
		var timeouts []time.Duration

		o, state := beforeUpgrade(t)
		o.hooks = jobs[1:2]
		o.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
			timeouts = append(timeouts, in.Timeout)

			return wire.AddonHookResult{}
		}
		o.runOnce(t, state, slowly(o, wire.ActivityAddonHook, o.runHook, func(o *fake) { o.claim.HookTimeout = time.Hour }))

		if !slices.Equal(timeouts, []time.Duration{time.Hour}) {
			t.Errorf("timeouts = %v, want the new one", timeouts)
		}
	})

	for name, test := range map[string]struct {
		edit func(*fake)
		left time.Duration
	}{
		"healthChecks":        {func(o *fake) { o.claim.HealthChecks = "new" }, time.Minute},
		"remediation.timeout": {func(o *fake) { o.claim.RollbackAfter = time.Hour }, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			var deadline time.Time

			o, state := beforeUpgrade(t)
			o.runOnce(t, state, slowly(o, verified, func(_ context.Context, in wire.AddonVerifyInput) (wire.AddonHealth, error) {
				deadline = in.Deadline

				return o.health, nil
			}, test.edit))
			o.expectHistory(t, "v2 Succeeded")

			if left := deadline.Sub(o.history[1].At).Round(time.Minute); left != test.left {
				t.Errorf("the second check had %s left, want %s", left, test.left)
			}
		})
	}
}

var candidateScenarios = map[string]func(p *player){
	"fix-approved-during-the-health-wait": func(p *player) {
		running := p.blockOnce(verified)
		p.claim.RollbackAfter = time.Hour
		p.claim.LastHealthy = 1
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.change(func(o *fake) { o.content = "v2" })
		<-running

		p.change(editThatWaits)
		p.until("the offer", func(o *fake) bool { return o.claim.Stored.WaitingFor == "Approval" && o.claim.Stored.Sync.Hash == "v2" })

		// A request is refused until the operation has reported the plan, so each refused one is repeated.
		sent := 0

		p.until("the approval", func(o *fake) bool {
			approved := strings.HasPrefix(o.claim.Approve, "plan-v3")
			if !approved && strings.Count(strings.Join(o.calls, " "), wire.ActivityAddonRequestSync) == sent {
				p.Signal(wire.SignalSync, wire.SyncInput{Who: "ann"})
				sent++
			}

			return approved
		})
		p.awaitPhase(wire.AddonSynced)
		p.expectSuccessor(2)
	},
	"idle-edit-during-the-health-wait": func(p *player) {
		running := p.blockOnce(verified)
		p.claim.RollbackAfter = time.Hour
		p.claim.LastHealthy = 1
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.change(func(o *fake) {
			o.content = "v2"
			crashes(o)
		})
		<-running

		p.change(editWithoutWrites)
		p.awaitPhase(wire.AddonOutOfSync)
		p.expectSuccessor(2)
	},
	"hook-cannot-start-at-first": func(p *player) {
		p.hooks = jobs[1:2]
		p.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
			if in.Continues {
				return wire.AddonHookResult{}
			}

			return wire.AddonHookResult{Stuck: new("no image")}
		}
		p.start()
		p.awaitPhase(wire.AddonSynced)
	},
	"fix-replaces-a-stalled-hook": func(p *player) {
		p.startSlowHook()
		p.change(func(o *fake) {
			o.content = "v3"
			o.claim.Hook = wire.AddonHold{Reason: wire.HookWorking, Message: "delete it"}
		})
		p.until("the wait", func(o *fake) bool {
			return strings.HasSuffix(o.claim.Stored.Message, "demo-v3 waits for this sync: delete it")
		})

		p.mu.Lock()
		p.claim.Hook = wire.AddonHold{Reason: wire.HookStalled}
		p.mu.Unlock()
		p.until("the fix", func(o *fake) bool {
			return o.claim.Stored.AppliedHash == "v3" && slices.Contains(o.calls, deletedStalled)
		})
		p.expectSuccessor(1)
	},
	"overtaken-before-its-tests": func(p *player) {
		p.claim.Test = true
		p.health.Status = "Progressing"
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.change(func(o *fake) {
			o.content = "v3"
			o.health.Status = wire.Healthy
		})
		p.until("the tests", func(o *fake) bool { return o.claim.Stored.Tests.Result == wire.TestsPassed })
		p.expectSuccessor(1)
	},
}

// blockOnce makes the first call of an activity run until it is canceled. The channel is closed when it starts.
func (p *player) blockOnce(blocked string) <-chan struct{} {
	var once sync.Once

	running := make(chan struct{})
	p.slow = func(ctx context.Context, name string) {
		if name != blocked {
			return
		}

		once.Do(func() {
			close(running)

			for ticks := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-ticks {
				activity.RecordHeartbeat(ctx)
			}
		})
	}

	return running
}

// expectSuccessor checks that the result of a sync names the next operation.
func (p *player) expectSuccessor(number int) {
	var out operation.Handover[handover]

	err := p.Client.GetWorkflow(p.T.Context(), p.operationID(wire.WorkflowAddonSync, number), "").Get(p.T.Context(), nil)
	if canceled, ok := errors.AsType[*temporal.CanceledError](err); ok {
		p.must(canceled.Details(&out))
	}

	if want := "superseded by " + p.operationID(wire.WorkflowAddonSync, number+1) + " (Sync demo to demo-v3"; !strings.HasPrefix(out.Result, want) {
		p.T.Errorf("result = %q (%v), want %q", out.Result, err, want)
	}
}
