package main

import (
	"context"
	"testing"
	"time"
)

func TestStalledCountsOnlySlowWrites(t *testing.T) {
	p := newStallMonitor(nil, "")
	for _, write := range []span{{0, 5 * ms}, {100 * ms, 200 * ms}, {1000 * ms, 1600 * ms}} {
		p.observe(write)
	}
	for _, tt := range []struct {
		name   string
		within span
		want   time.Duration
	}{
		{"before", span{0, 1000 * ms}, 0},
		{"all of it", span{0, 2000 * ms}, 500 * ms},
		{"its beginning", span{0, 1200 * ms}, 100 * ms},
		{"its end", span{1500 * ms, 2000 * ms}, 100 * ms},
		{"its middle", span{1200 * ms, 1300 * ms}, 100 * ms},
		{"after", span{1600 * ms, 2000 * ms}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := p.stalled(tt.within); got != tt.want {
				t.Errorf("stalled for %s, want %s", got, tt.want)
			}
		})
	}
}

func TestStallMonitorStopsWithItsContext(t *testing.T) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 3*stallProbeEvery)
	defer cancel()
	if err := newStallMonitor(func() time.Duration { return time.Since(start) }, t.TempDir()).run(ctx); err != nil {
		t.Error(err)
	}
	if err := newStallMonitor(func() time.Duration { return time.Since(start) }, "/nowhere").run(t.Context()); err == nil {
		t.Error("run succeeded without its directory")
	}
}
