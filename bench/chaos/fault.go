package main

import (
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// fault is a fault injected into one provider call.
type fault string

const (
	faultNone      fault = ""
	faultCrash     fault = "worker crash"
	faultReplyLost fault = "reply lost"
	faultLandsLate fault = "lands late"
	faultSlow      fault = "slow"
	faultBusy      fault = "busy"
	faultQuota     fault = "quota exceeded"
	faultPermanent fault = "permanent failure"
	faultRefused   fault = "refused"
	faultNotFound  fault = "false not-found"
	faultIgnored   fault = "accepted but ignored"
	faultPartial   fault = "partial list"
	faultStale     fault = "stale list"
	// faultHalted is not injected. It is logged when the provider reports a halted instance after a simulated
	// reboot.
	faultHalted fault = "halted by a reboot"
)

// allFaults lists the faults that must fire in a long run; see checkFaultCoverage.
var allFaults = []fault{
	faultCrash, faultReplyLost, faultLandsLate, faultSlow, faultBusy, faultQuota, faultPermanent, faultRefused,
	faultNotFound, faultIgnored, faultPartial, faultStale, faultHalted,
}

// method is a method of the provider.
type method string

const (
	methodCreate method = "Create"
	methodGet    method = "Get"
	methodDelete method = "Delete"
	methodDisown method = "Disown"
	methodList   method = "List"
)

// faultyCalls limits the faults per object and method: only this many calls, counted from the first, can have a
// fault. Later calls have none, so that the object can converge.
var faultyCalls = map[method]int{methodCreate: 6, methodGet: 40, methodDelete: 10, methodDisown: 3, methodList: 1 << 30}

// lostAttempts are the faults that leave the outcome of a Create unknown. Fairlead then keeps the instance in
// status.instances for 90 seconds, in case the call still succeeds. At most one Create per lifecycle (one test
// scenario) gets such a fault; otherwise the lifecycle would spend most of its time waiting.
var lostAttempts = []weighted[fault]{{20, faultReplyLost}, {24, faultLandsLate}, {12, faultBusy}, {12, faultRefused}, {3, faultCrash}}

// forcedFaults make rare faults fire even in a short run. Each lifecycle numbered up to forcedLifecycles gets one
// of them, round-robin, on its first Create.
var forcedFaults = []fault{faultReplyLost, faultLandsLate, faultBusy, faultRefused, faultCrash, faultQuota, faultPermanent}

const forcedLifecycles = 35

// forcedLaterFaults are the rare faults of other methods. The first lifecycles, whose Proxy becomes Ready, get each of
// them on their first call.
var forcedLaterFaults = map[method]fault{methodGet: faultNotFound, methodDelete: faultIgnored}

// lostAttempt picks a lifecycle's fault from forcedFaults or lostAttempts, or returns faultNone. It also picks
// the Create call that gets the fault: scriptID identifies the Proxy ("12.1" is the first Proxy of lifecycle 12),
// and n is the number of the call, counted from 0.
func lostAttempt(seed uint64, lifecycle string) (scriptID string, n int, f fault) {
	if n, err := strconv.Atoi(lifecycle); err == nil && n <= forcedLifecycles {
		return lifecycle + ".1", 0, forcedFaults[n%len(forcedFaults)]
	}

	d := harness.NewDice(seed, "lost attempt", lifecycle)
	if !d.Chance(45) {
		return "", 0, faultNone
	}
	scriptID = lifecycle + draw(d, []weighted[string]{{80, ".1"}, {20, ".2"}})
	return scriptID, draw(d, []weighted[int]{{60, 0}, {25, 1}, {15, 2}}), draw(d, lostAttempts)
}

var otherFaults = map[method][]weighted[fault]{
	methodCreate: {{76, faultNone}, {12, faultSlow}, {7, faultQuota}, {5, faultPermanent}},
	methodGet:    {{90, faultNone}, {4, faultRefused}, {3, faultSlow}, {3, faultNotFound}},
	methodDelete: {{69, faultNone}, {6, faultReplyLost}, {6, faultLandsLate}, {6, faultSlow}, {6, faultRefused}, {3, faultBusy}, {4, faultIgnored}},
	methodDisown: {{85, faultNone}, {10, faultRefused}, {5, faultReplyLost}},
	methodList:   {{70, faultNone}, {15, faultPartial}, {15, faultStale}},
}

// faultOf returns the fault for the nth call of a method, counted from 0, for the object with this script ID.
func faultOf(seed uint64, scriptID string, m method, n int) fault {
	if n >= faultyCalls[m] {
		return faultNone
	}
	if m == methodCreate {
		lifecycle, _, _ := strings.Cut(scriptID, ".")
		if object, at, f := lostAttempt(seed, lifecycle); object == scriptID && at == n {
			return f
		}
	}
	f := drawFault(seed, scriptID, m, n)
	if f == faultNotFound && drawFault(seed, scriptID, m, n-1) == faultNotFound {
		return faultNone // never twice in a row: Fairlead rightly trusts two consecutive not-found results
	}
	return f
}

func drawFault(seed uint64, scriptID string, m method, n int) fault {
	lifecycle, err := strconv.Atoi(strings.TrimSuffix(scriptID, ".1"))
	becomesReady := err == nil && lifecycle <= len(forcedFaults)

	if f, ok := forcedLaterFaults[m]; ok && becomesReady && n == 0 {
		return f
	}

	return draw(harness.NewDice(seed, "fault", scriptID, m, n), otherFaults[m])
}

// delayOf picks the random delay for a provider call that has faultSlow or faultLandsLate.
func delayOf(seed uint64, scriptID string, m method, n int) time.Duration {
	d := harness.NewDice(seed, "delay", scriptID, m, n)
	if m == methodCreate && d.Chance(40) {
		return d.Between(5*time.Second, 55*time.Second)
	}
	return d.Between(100*time.Millisecond, 5*time.Second)
}
