package conn

import (
	"cmp"
	"testing"
	"time"
)

func TestBackOffLimitsAttemptsPerDay(t *testing.T) {
	for _, delay := range []time.Duration{0, 2 * time.Second, 15 * time.Second, 5 * time.Minute} {
		attempts := 0
		for waited := time.Duration(0); waited < 24*time.Hour; waited += cmp.Or(backOff(delay, waited), time.Minute) {
			attempts++
		}
		if first := backOff(delay, time.Second); attempts > 320 || first != delay {
			t.Errorf("a delay of %s starts at %s and costs %d attempts", delay, first, attempts)
		}
	}
}
