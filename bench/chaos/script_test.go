package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// many is the sample size of the property tests.
const many = 1000

func TestAScriptIsDrawnFromTheSeedAlone(t *testing.T) {
	if diff := cmp.Diff(newScript(7, 3).String(), newScript(7, 3).String()); diff != "" {
		t.Errorf("the same seed draws another script (-first +second):\n%s", diff)
	}
	if newScript(7, 3).String() == newScript(8, 3).String() || newScript(7, 3).String() == newScript(7, 4).String() {
		t.Error("another seed, or another lifecycle, has the same script")
	}
}

func TestAllActionsAndEndingsOccur(t *testing.T) {
	acted, ended := map[action]int{}, map[ending]int{}
	for i := range many {
		for _, l := range newScript(1, i).objects {
			ended[l.ending]++
			for _, st := range l.steps {
				acted[st.do]++
			}
		}
	}
	for _, a := range actions {
		if acted[a.value] == 0 {
			t.Errorf("action never drawn: %s", a.value)
		}
	}
	for _, e := range []ending{deleted, deletedWhenReady, deletedWhenIdle, abandoned, abandonedMidway} {
		if ended[e] == 0 {
			t.Errorf("ending never drawn: %s", e)
		}
	}
}

func TestFaults(t *testing.T) {
	drawn := map[fault]int{}
	for i := range many {
		lifecycle := fmt.Sprint(i)
		lost := 0
		for _, who := range []string{lifecycle + ".1", lifecycle + ".2"} {
			notFound := false
			for m := range otherFaults {
				for n := range min(faultyCalls[m]+2, 50) {
					f := faultOf(1, who, m, n)
					drawn[f]++
					if n >= faultyCalls[m] && f != faultNone {
						t.Fatalf("call %d of %s fails: %s", n, m, f)
					}
					if m == methodCreate && isLost(f) {
						lost++
					}
					if notFound && f == faultNotFound {
						t.Fatalf("%s: two consecutive not-found faults", who)
					}
					notFound = f == faultNotFound
				}
			}
		}
		if lost > 1 {
			t.Fatalf("lifecycle %d loses %d attempts", i, lost)
		}
	}
	for _, f := range allFaults {
		if f == faultHalted {
			continue // it is only observed, never injected
		}
		if drawn[f] == 0 {
			t.Errorf("fault never drawn: %s", f)
		}
	}
}

func isLost(f fault) bool {
	for _, l := range lostAttempts {
		if l.value == f {
			return true
		}
	}
	return false
}

func TestDelaysStayWithinAnAttempt(t *testing.T) {
	for n := range many {
		if d := delayOf(1, "1.1", methodCreate, n); d <= 0 || d > time.Minute {
			t.Fatalf("call %d is delayed by %s", n, d)
		}
	}
}

func TestFirstOutagesAlwaysOccur(t *testing.T) {
	for seed := range uint64(20) {
		for n, want := range firstOutages {
			if got := nthOutage(seed, n); got.outage != want || got.after <= 0 || got.after > 10*time.Second {
				t.Errorf("seed %d: outage %d is %+v, want %s soon", seed, n, got, want)
			}
		}
	}
}

// An object that gets a forced fault must exist until it has an instance, or the fault might not fire.
func TestForcedFaultsFire(t *testing.T) {
	for seed := range uint64(50) {
		fired := map[fault]bool{}
		for lifecycle := 1; lifecycle <= len(forcedFaults); lifecycle++ {
			if newScript(seed, lifecycle).objects[0].ending == deletedWhenReady {
				for _, m := range []method{methodCreate, methodGet, methodDelete} {
					fired[faultOf(seed, fmt.Sprint(lifecycle, ".1"), m, 0)] = true
				}
			}
		}

		for _, f := range append([]fault{faultNotFound, faultIgnored}, forcedFaults...) {
			if !fired[f] {
				t.Errorf("seed %d: %s may never fire", seed, f)
			}
		}
	}
}
