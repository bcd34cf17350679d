package addon

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/temporal/wire"
)

// moment is a point in an upgrade, from which a test derives the stage as the workflows do.
type moment struct {
	name string
	sync *wire.AddonSync
	hook string
	step step
}

var (
	unwritten = &wire.AddonSync{Lifecycle: wire.LifecycleUpgrade}
	halfway   = &wire.AddonSync{Lifecycle: wire.LifecycleUpgrade, Writing: true}
	written   = &wire.AddonSync{Lifecycle: wire.LifecycleUpgrade, Writing: true, Applied: true}
	verifying = &wire.AddonSync{Lifecycle: wire.LifecycleUpgrade, Writing: true, Applied: true, HealthyBy: 1}

	inPreHook       = moment{"in a pre hook", unwritten, wire.HookWorking, step{kind: runningHook}}
	inStalledHook   = moment{"in a hook that cannot start", unwritten, wire.HookStalled, step{kind: runningHook}}
	inSkippedHook   = moment{"in a hook that is skipped or has timed out", written, wire.HookTimedOut, step{kind: runningHook}}
	afterPreHook    = moment{"after a pre hook", unwritten, wire.HookWorking, step{kind: betweenSteps}}
	inWrites        = moment{"in the writes", halfway, wire.HookNone, step{kind: writing, blockedAt: now.Add(time.Second)}}
	inBlockedWrites = moment{"in blocked writes", halfway, wire.HookNone, step{kind: writing, blockedAt: now}}
	inPostHook      = moment{"in a post hook", written, wire.HookWorking, step{kind: runningHook}}
	inCleanup       = moment{"in the cleanup", written, wire.HookNone, step{kind: removing}}
	afterPostHook   = moment{"after a post hook", written, wire.HookNone, step{kind: betweenSteps}}
	inHealthWait    = moment{"in the health wait", verifying, wire.HookNone, step{kind: checkingHealth}}
	inTests         = moment{"in the tests", nil, "", step{kind: runningTests}}

	stoppedBeforeWrites = moment{"stopped before the writes", unwritten, wire.HookNone, step{}}
	stoppedInPreHook    = moment{"stopped in a pre hook", unwritten, wire.HookWorking, step{}}
	stoppedInWrites     = moment{"stopped in the writes", halfway, wire.HookNone, step{}}
	stoppedInInstall    = moment{"stopped in an install's writes", &wire.AddonSync{Lifecycle: wire.LifecycleInstall, Writing: true}, wire.HookNone, step{}}
	stoppedInPostHooks  = moment{"stopped in the post hooks", written, wire.HookNone, step{}}
	stoppedInHealthWait = moment{"stopped in the health wait", verifying, wire.HookNone, step{}}

	safePoints   = []moment{inStalledHook, inSkippedHook, afterPreHook, inBlockedWrites, inHealthWait, inTests}
	unsafePoints = []moment{inPreHook, inWrites, inPostHook, inCleanup}
	everyStep    = slices.Concat(safePoints, unsafePoints)

	safeStops   = []moment{stoppedBeforeWrites, stoppedInWrites, stoppedInHealthWait}
	unsafeStops = []moment{stoppedInPreHook, stoppedInInstall, stoppedInPostHooks}
	everyStop   = slices.Concat(safeStops, unsafeStops)
)

// situation has the facts for both decisions. A moment's step says which of them applies.
type situation struct {
	running runningSync
	resting restingSync
	next    *candidate
}

func (f situation) decide() string {
	if f.running.step == notRunning {
		f.resting.next = f.next

		return string(decideAtRest(f.resting, now))
	}

	f.running.next = f.next

	return string(decideRunning(f.running))
}

type facts func(*situation)

func passes(f *situation)       { f.next = &candidate{passesGates: true} }
func needsPerson(f *situation)  { f.next = &candidate{stop: &stop{reason: reasonApproval}} }
func awaitsWindow(f *situation) { f.next = &candidate{stop: &stop{reason: reasonHold}} }
func unrenderable(f *situation) { f.next = &candidate{} }
func reverts(f *situation)      { f.next.reverts = true }
func withdrawable(f *situation) { f.resting.withdrawable = true }
func backsOff(f *situation)     { f.resting.retryAt = now.Add(time.Second) }
func frozen(f *situation)       { f.resting.remainder.gate = &stop{reason: reasonHold} }
func unapproved(f *situation)   { f.running.lacksApproval = true }

func hasFailed(f *situation) {
	f.running.failed = true
	f.resting.failed = true
}

func hookFailed(f *situation) {
	f.resting.failed = true
	f.resting.hookFailed = true
}

func upgradeFails(f *situation) {
	f.running.failed = true
	f.running.rollsBack = true
}

type decisionCase struct {
	at    []moment
	facts []facts
	want  string
}

func at(moments ...moment) []moment { return moments }
func with(all ...facts) []facts     { return all }

func when[A runningAction | restingAction](moments []moment, all []facts, want A) decisionCase {
	return decisionCase{moments, all, string(want)}
}

// decisionRows has the cases of each row of the table "Changes during a sync", by the start of the row.
var decisionRows = []struct {
	row   string
	cases []decisionCase
}{
	{"A change that passes its gates", []decisionCase{
		when(safePoints, with(passes), runGiveWay),
		when(safeStops, with(passes), restGiveWay),
		when(unsafePoints, with(passes), runOn),
		when(unsafeStops, with(passes), restResume),
		when(everyStep, with(passes, hasFailed, backsOff), runGiveWay),
		when(everyStop, with(passes, hasFailed, backsOff), restGiveWay),
		when(at(afterPreHook, afterPostHook), with(passes, upgradeFails), runGiveWay),
	}},
	{"A change that waits, or cannot be rendered", []decisionCase{
		when(everyStep, with(needsPerson), runOn),
		when(everyStop, with(needsPerson), restResume),
		when(everyStep, with(unrenderable), runOn),
		when(everyStop, with(unrenderable), restResume),
		when(at(afterPreHook, afterPostHook), with(needsPerson, upgradeFails), runRollBack),
		when(at(afterPreHook, afterPostHook), with(unrenderable, upgradeFails), runRollBack),
		when(at(stoppedBeforeWrites), with(awaitsWindow, hasFailed), restGiveWay),
		when(at(stoppedBeforeWrites), with(awaitsWindow, hasFailed, func(f *situation) { f.resting.isRollback = true }), restResume),
		when(at(stoppedInPostHooks), with(needsPerson, hookFailed), restGiveWay),
		when(at(stoppedInPostHooks), with(unrenderable, hookFailed), restGiveWay),
		when(at(stoppedInPostHooks), with(awaitsWindow, hookFailed), restResume),
		when(at(stoppedInWrites, stoppedInHealthWait), with(needsPerson, hookFailed), restResume),
		when(at(stoppedInWrites), with(needsPerson, hasFailed, backsOff), restAwaitRetry),
		when(at(stoppedInWrites), with(needsPerson, hasFailed, func(f *situation) { f.next.isNewOffer = true }), restPostponeRetry),
		when(at(stoppedInWrites), with(needsPerson, func(f *situation) { f.resting.remainder.lost = true }), restGiveWay),
		when(at(stoppedInWrites), with(unrenderable, func(f *situation) { f.resting.remainder.unplanned = true }), restGiveWay),
		when(at(stoppedInWrites), with(awaitsWindow, func(f *situation) { f.resting.remainder.gate = &stop{reason: reasonApproval} }), restGiveWay),
	}},
	{"An edit to `remediation`", []decisionCase{
		when(at(inHealthWait), with(func(f *situation) { f.running.claim.RollbackAfter = time.Hour }), runRestartStep),
		when(at(inHealthWait), with(func(f *situation) { f.running.claim.HealthChecks = "new" }), runRestartStep),
		when(at(inHealthWait), with(func(f *situation) { f.running.claim.HealthChecks = "" }), runOn),
		when(at(inPreHook, inPostHook, inTests), with(func(f *situation) { f.running.claim.HookTimeout = time.Hour }), runRestartStep),
		when(at(inWrites, inCleanup, inHealthWait), with(func(f *situation) { f.running.claim.HookTimeout = time.Hour }), runOn),
		when(at(inTests), with(func(f *situation) { f.running.claim.Test = false }), runRestartStep),
		when(at(inWrites, inBlockedWrites), with(func(f *situation) { f.running.claim.Prune = false }), runRestartStep),
	}},
	{"`skipHooks: true`", []decisionCase{
		when(at(inSkippedHook), with(passes), runGiveWay),
		when(at(inSkippedHook), with(needsPerson), runOn),
	}},
	{"`manualSync: true`, without another change", []decisionCase{
		when(at(afterPreHook), with(unapproved), runReplan),
		when(at(afterPostHook, inHealthWait), with(unapproved), runOn),
		when(at(afterPreHook), with(unapproved, needsPerson), runOn),
	}},
	{"Any other edit that renders the same content", []decisionCase{
		when(everyStep, with(func(f *situation) { f.running.claim.Generation++ }), runOn),
		when(everyStep, with(func(f *situation) { f.running.claim.SyncRequest++ }), runOn),
	}},
	{"A suspension", []decisionCase{
		when(everyStep, with(passes, func(f *situation) { f.running.claim.Suspended = true }), runStop),
		when(at(stoppedInPreHook, stoppedInPostHooks), with(passes, backsOff), restAwaitRetry),
		when(at(stoppedBeforeWrites, stoppedInPreHook), with(needsPerson, reverts, withdrawable), restWithdraw),
		when(at(stoppedBeforeWrites), with(needsPerson, func(f *situation) { f.resting.withdrawn = true }), restWithdraw),
		when(at(stoppedBeforeWrites), with(needsPerson, reverts), restResume),
		when(at(stoppedInWrites), with(needsPerson, reverts, withdrawable), restResume),
	}},
	{"A [freeze]", []decisionCase{
		when(at(stoppedBeforeWrites, stoppedInPostHooks, stoppedInHealthWait), with(awaitsWindow, frozen), restStay),
	}},
	{"A requested [rollback]", []decisionCase{
		when(everyStep, with(passes, func(f *situation) { f.running.claim.RollbackRequest = 1 }), runStop),
	}},
	{"Deletion, an eject or an uninstall", []decisionCase{
		when(everyStep, with(passes, func(f *situation) { f.running.claim.Deleting = true }), runStop),
		when(everyStep, with(upgradeFails, func(f *situation) { f.running.claim.Gone = true }), runStop),
	}},
}

func TestDecisionAboutAnUnfinishedSync(t *testing.T) {
	claim := wire.AddonClaim{Prune: true, Test: true, HealthChecks: "old", RollbackAfter: time.Minute, HookTimeout: time.Minute}

	for _, row := range decisionRows {
		for i, test := range row.cases {
			for _, m := range test.at {
				stage := stageOf(m.sync, wire.AddonHold{Reason: m.hook}, m.step, now)
				f := situation{
					running: runningSync{stage: stage, step: m.step.kind, claim: claim, firstClaim: claim, stepClaim: claim},
					resting: restingSync{stage: stage},
				}

				for _, add := range test.facts {
					add(&f)
				}

				if got := f.decide(); got != test.want {
					t.Errorf("%s, case %d, %s: %q, want %q", row.row, i+1, m.name, got, test.want)
				}
			}
		}
	}
}

func TestEachRowOfTheManualHasDecisionCases(t *testing.T) {
	page, err := os.ReadFile("../../docs/addons/reference.md")
	if err != nil {
		t.Fatal(err)
	}

	_, table, _ := strings.Cut(string(page), "| Event | Effect on the running sync |\n|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")

	rows := strings.Split(table, "\n")
	if len(rows) != len(decisionRows) {
		t.Fatalf("the table has %d rows, want %d", len(rows), len(decisionRows))
	}

	for i, row := range rows {
		if want := "| " + decisionRows[i].row; !strings.HasPrefix(row, want) {
			t.Errorf("row %d = %q, want it to start with %q", i+1, row, want)
		}
	}
}
