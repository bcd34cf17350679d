package probe

import (
	"testing"
	"time"
)

func TestOnlyManagedProxiesGetTimeToBoot(t *testing.T) {
	check := Check{Interval: 30 * time.Second, FailureThreshold: 3, SuccessThreshold: 1}
	for external, want := range map[bool]health{true: {known: true}, false: {}} {
		now := time.Unix(1, 0)
		s := newState(Target{External: external, Check: check}, now, 0)
		for range check.FailureThreshold {
			s.record(Result{Verdict: Dead}, now)
			now = now.Add(startupEvery)
		}
		if s.health != want {
			t.Errorf("external=%v: health is %+v after three startup failures, want %+v", external, s.health, want)
		}
	}
}
