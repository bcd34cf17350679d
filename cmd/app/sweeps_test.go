package app

import (
	"strings"
	"testing"
	"time"
)

func TestSweepFlags(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*sweepSettings)
		wantErr string // expected error, or empty if valid
	}{
		"the defaults":       {func(*sweepSettings) {}, ""},
		"no budget":          {func(s *sweepSettings) { s.orphans.KillBudget = 0 }, ""},
		"a budget too large": {func(s *sweepSettings) { s.orphans.KillBudget = 51 }, "--kill-budget 51: must be between 0 and 50"},
		"a negative budget":  {func(s *sweepSettings) { s.orphans.KillBudget = -1 }, "--kill-budget"},
		"a negative age":     {func(s *sweepSettings) { s.orphans.MinAge = -1 }, "--orphan-min-age"},
		"less than a second": {func(s *sweepSettings) { s.every = 0 }, "--sweep-interval"},
		"a part of a second": {func(s *sweepSettings) { s.every = 1500 * time.Millisecond }, "--sweep-interval 1.5s: must be a whole number of seconds"},
		"add-ons too often":  {func(s *sweepSettings) { s.addonsEvery = time.Millisecond }, "--addon-sweep-interval 1ms: must be a whole number of seconds"},
		"checks disabled":    {func(s *sweepSettings) { s.checks.Separate = true }, ""},
		"checks too often":   {func(s *sweepSettings) { s.checks.Interval = 9 * time.Second }, "at least 10s"},
		"overlapping checks": {func(s *sweepSettings) { s.checks.Interval, s.checks.Timeout = 10*time.Second, 11*time.Second }, "--provider-check-timeout 11s"},
		"whole minutes":      {func(s *sweepSettings) { s.every = 5 * time.Minute }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := defaultSweepSettings()
			tt.change(&s)
			err := s.check()
			if (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
				t.Errorf("got %v, want %q", err, tt.wantErr)
			}
		})
	}
}
