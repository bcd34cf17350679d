package watch_test

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/activities/addon/watch"
)

func TestBackoffGrowsAndResets(t *testing.T) {
	var b watch.Backoff
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var delays []time.Duration
	for range 10 {
		b.Repaired("contested", now)
		if b.Wait("other", now) > 0 {
			t.Fatal("another object is delayed")
		}
		delay := b.Wait("contested", now)
		delays, now = append(delays, delay), now.Add(delay+time.Second)
	}

	delays = append(delays, b.Repaired("contested", now.Add(30*time.Second))) // the quiet period that resets the count
	if got, want := fmt.Sprint(delays), "[0s 0s 0s 0s 10s 20s 40s 1m20s 2m40s 5m0s 0s]"; got != want {
		t.Errorf("delays %s, want %s", got, want)
	}
}
