package leader_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

func TestFollowReturnsOnLeaderChangeOrShutdown(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*fixture, func())
		want   error
	}{
		"another URL":        {func(w *fixture, _ func()) { w.place.Take("http://other.test") }, leader.ErrMoved},
		"this process":       {func(w *fixture, _ func()) { w.place.GiveBack() }, leader.ErrMoved},
		"this process stops": {func(_ *fixture, stop func()) { stop() }, lease.ErrStopped},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			w.place.Take("http://leader.test")
			stop := leasetest.Start(t, w.Elector)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			followed := make(chan error, 1)
			go func() { followed <- w.Follow(ctx, "http://leader.test") }()
			tt.change(w, stop)
			if err := <-followed; !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
	t.Run("an unknown leader does not end it", func(t *testing.T) {
		w := newFixture(t) // the elector is not running, so there is no leader
		ctx, cancel := context.WithTimeout(t.Context(), 1200*time.Millisecond)
		defer cancel()
		if err := w.Follow(ctx, "http://leader.test"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
