package pacing

import (
	"math"
	"testing"
	"time"
)

func TestBackoff(t *testing.T) {
	for refusedFor, want := range map[time.Duration]time.Duration{
		0:           250 * time.Millisecond,
		time.Second: 2 * time.Second,
		time.Minute: 14 * time.Second,
		time.Hour:   time.Minute,
	} {
		if got := Backoff(refusedFor); got != want {
			t.Errorf("Backoff(%s) = %s, want %s", refusedFor, got, want)
		}
	}
}

func TestLimitFollowsACubicCurve(t *testing.T) {
	limit := LearnedLimit{}.Measured(2, 10, time.Minute)

	for age, want := range map[time.Duration]float64{
		0:                2,
		30 * time.Second: 9,
		time.Minute:      10,
		2 * time.Minute:  13,
		3 * time.Minute:  34,
		7 * time.Minute:  math.Inf(1),
	} {
		if got := limit.Aged(age).Value(); math.Abs(got-want) > 1e-9 {
			t.Errorf("limit after %s = %v, want %v", age, got, want)
		}
	}
}

// Each run has 10 responses in a second, and then a pause.
func TestRateIsLearnedFromTheRunBetweenTwoPauses(t *testing.T) {
	for name, tt := range map[string]struct {
		pauses []time.Duration
		cause  PauseCause
		// perSecond is 0 for no limit.
		perSecond float64
	}{
		"one pause":                  {[]time.Duration{time.Second}, OwnLimit, 0},
		"two pauses":                 {[]time.Duration{time.Second, time.Second}, OwnLimit, margin * 10 / 2},
		"two blocks":                 {[]time.Duration{19 * time.Second, 19 * time.Second}, OwnLimit, margin * 10 / 20},
		"a pause and an outage":      {[]time.Duration{time.Second, time.Minute}, OwnLimit, 0},
		"pauses for forbidden pages": {[]time.Duration{time.Second, time.Second}, NoLimit, 0},
		"pauses for another limit":   {[]time.Duration{time.Second, time.Second}, AnyLimit, 0},
	} {
		var (
			c Controller
			l Lane
		)

		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		send := func() LaneTurn {
			defer l.End()

			return c.Take(&l, now)
		}

		l.Restart(1, now)

		for _, pause := range tt.pauses {
			for range 10 {
				c.Served(&l, send(), tt.cause, now)
				now = now.Add(100 * time.Millisecond)
			}

			c.Refused(&l, send(), 1, now)
			now = now.Add(pause)
		}

		c.Served(&l, send(), tt.cause, now)

		if got := c.rate.floor; math.Abs(got-tt.perSecond) > 1e-9 {
			t.Errorf("%s: rate = %v a second, want %v", name, got, tt.perSecond)
		}
	}
}
