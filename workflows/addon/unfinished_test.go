package addon

import (
	"os"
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

	safePoints   = []moment{inStalledHook, inSkippedHook, afterPreHook, inBlockedWrites, inHealthWait, inTests, stoppedBeforeWrites, stoppedInWrites, stoppedInHealthWait}
	unsafePoints = []moment{inPreHook, inWrites, inPostHook, inCleanup, stoppedInPreHook, stoppedInInstall, stoppedInPostHooks}
	everywhere   = append(append([]moment{}, safePoints...), unsafePoints...)
)

type facts func(*situation)

func passes(f *situation)       { f.next = &candidate{passesGates: true} }
func needsPerson(f *situation)  { f.next = &candidate{stop: &stop{reason: reasonApproval}} }
func awaitsWindow(f *situation) { f.next = &candidate{stop: &stop{reason: reasonHold}} }
func unrenderable(f *situation) { f.next = &candidate{} }
func reverts(f *situation)      { f.next.reverts = true }
func withdrawable(f *situation) { f.pin.withdrawable = true }
func hasFailed(f *situation)    { f.failure.failed = true }
func hookFailed(f *situation)   { f.failure = syncFailure{failed: true, ofHook: true} }
func upgradeFails(f *situation) { f.failure = syncFailure{failed: true, rollsBack: true} }
func backsOff(f *situation)     { f.failure.retryAt = now.Add(time.Second) }
func frozen(f *situation)       { f.pin.gate = &stop{reason: reasonHold} }
func unapproved(f *situation)   { f.pin.lacksApproval = true }

type decisionCase struct {
	at    []moment
	facts []facts
	want  action
}

func at(moments ...moment) []moment { return moments }
func with(all ...facts) []facts     { return all }

// decisionRows has the cases of each row of the table "Changes during a sync", by the start of the row.
var decisionRows = []struct {
	row   string
	cases []decisionCase
}{
	{"A change that passes its gates", []decisionCase{
		{safePoints, with(passes), actGiveWay},
		{unsafePoints, with(passes), actContinue},
		{everywhere, with(passes, hasFailed, backsOff), actGiveWay},
		{at(afterPreHook, afterPostHook), with(passes, upgradeFails), actGiveWay},
	}},
	{"A change that waits, or cannot be rendered", []decisionCase{
		{everywhere, with(needsPerson), actContinue},
		{everywhere, with(unrenderable), actContinue},
		{at(afterPreHook, afterPostHook), with(needsPerson, upgradeFails), actRollBack},
		{at(afterPreHook, afterPostHook), with(unrenderable, upgradeFails), actRollBack},
		{at(stoppedBeforeWrites), with(awaitsWindow, hasFailed), actGiveWay},
		{at(stoppedBeforeWrites), with(awaitsWindow, hasFailed, func(f *situation) { f.pin.rollback = true }), actContinue},
		{at(stoppedInPostHooks), with(needsPerson, hookFailed), actGiveWay},
		{at(stoppedInPostHooks), with(unrenderable, hookFailed), actGiveWay},
		{at(stoppedInPostHooks), with(awaitsWindow, hookFailed), actContinue},
		{at(stoppedInWrites, stoppedInHealthWait), with(needsPerson, hookFailed), actContinue},
		{at(stoppedInWrites), with(needsPerson, hasFailed, backsOff), actAwaitRetry},
		{at(stoppedInWrites), with(needsPerson, hasFailed, func(f *situation) { f.next.isNewOffer = true }), actPostponeRetry},
		{at(stoppedInWrites), with(needsPerson, func(f *situation) { f.pin.lost = true }), actGiveWay},
		{at(stoppedInWrites), with(unrenderable, func(f *situation) { f.pin.unplanned = true }), actGiveWay},
		{at(stoppedInWrites), with(awaitsWindow, func(f *situation) { f.pin.gate = &stop{reason: reasonApproval} }), actGiveWay},
	}},
	{"An edit to `remediation`", []decisionCase{
		{at(inHealthWait), with(func(f *situation) { f.claim.RollbackAfter = time.Hour }), actRestartStep},
		{at(inHealthWait), with(func(f *situation) { f.claim.HealthChecks = "new" }), actRestartStep},
		{at(inHealthWait), with(func(f *situation) { f.claim.HealthChecks = "" }), actContinue},
		{at(inPreHook, inPostHook, inTests), with(func(f *situation) { f.claim.HookTimeout = time.Hour }), actRestartStep},
		{at(inWrites, inCleanup, inHealthWait), with(func(f *situation) { f.claim.HookTimeout = time.Hour }), actContinue},
		{at(inTests), with(func(f *situation) { f.claim.Test = false }), actRestartStep},
		{at(inWrites, inBlockedWrites), with(func(f *situation) { f.claim.Prune = false }), actRestartStep},
	}},
	{"`skipHooks: true`", []decisionCase{
		{at(inSkippedHook), with(passes), actGiveWay},
		{at(inSkippedHook), with(needsPerson), actContinue},
	}},
	{"`manualSync: true`, without another change", []decisionCase{
		{at(afterPreHook), with(unapproved), actReplan},
		{at(afterPostHook, inHealthWait), with(unapproved), actContinue},
		{at(afterPreHook), with(unapproved, needsPerson), actContinue},
	}},
	{"Any other edit that renders the same content", []decisionCase{
		{everywhere, with(func(f *situation) { f.claim.Generation++ }), actContinue},
		{everywhere, with(func(f *situation) { f.claim.SyncRequest++ }), actContinue},
	}},
	{"A suspension", []decisionCase{
		{everywhere, with(passes, func(f *situation) { f.claim.Suspended = true }), actStop},
		{at(stoppedInPreHook, stoppedInPostHooks), with(passes, backsOff), actAwaitRetry},
		{at(stoppedBeforeWrites, stoppedInPreHook), with(needsPerson, reverts, withdrawable), actWithdraw},
		{at(stoppedBeforeWrites), with(needsPerson, func(f *situation) { f.pin.withdrawn = true }), actWithdraw},
		{at(stoppedBeforeWrites), with(needsPerson, reverts), actContinue},
		{at(stoppedInWrites), with(needsPerson, reverts, withdrawable), actContinue},
	}},
	{"A [freeze]", []decisionCase{
		{at(stoppedBeforeWrites, stoppedInPostHooks, stoppedInHealthWait), with(awaitsWindow, frozen), actStop},
	}},
	{"A requested [rollback]", []decisionCase{
		{everywhere, with(passes, func(f *situation) { f.claim.RollbackRequest = 1 }), actStop},
	}},
	{"Deletion, an eject or an uninstall", []decisionCase{
		{everywhere, with(passes, func(f *situation) { f.claim.Deleting = true }), actStop},
		{everywhere, with(upgradeFails, func(f *situation) { f.claim.Gone = true }), actStop},
	}},
}

func TestDecisionAboutAnUnfinishedSync(t *testing.T) {
	claim := wire.AddonClaim{Prune: true, Test: true, HealthChecks: "old", RollbackAfter: time.Minute, HookTimeout: time.Minute}

	for _, row := range decisionRows {
		for i, test := range row.cases {
			for _, m := range test.at {
				f := situation{stage: stageOf(m.sync, wire.AddonHold{Reason: m.hook}, m.step, now), step: m.step.kind, claim: claim, firstClaim: claim, stepClaim: claim}
				for _, add := range test.facts {
					add(&f)
				}

				if got := decideSync(f, now); got.action != test.want {
					t.Errorf("%s, case %d, %s: %+v, want %q", row.row, i+1, m.name, got, test.want)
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
