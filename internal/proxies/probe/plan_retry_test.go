package probe

import (
	"slices"
	"testing"
	"time"
)

func TestRetriesBackOffUpToTheIntervalOrTwentyMinutes(t *testing.T) {
	since := time.Unix(1000, 0)

	for interval, want := range map[time.Duration][]int{
		45 * time.Second: {30, 30, 45, 45},
		5 * time.Minute:  {30, 30, 60, 120, 240, 300, 300},
		24 * time.Hour:   {30, 30, 60, 120, 240, 480, 960, 1200, 1200},
	} {
		var gaps []int

		for last := since; len(gaps) < len(want); {
			next := NextRetry(since, last, interval)
			gaps = append(gaps, int(next.Sub(last).Seconds()))
			last = next
		}

		if !slices.Equal(gaps, want) {
			t.Errorf("interval %s: gaps = %v seconds, want %v", interval, gaps, want)
		}
	}
}
