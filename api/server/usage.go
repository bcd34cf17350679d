package server

import (
	"context"
	"errors"
	"time"

	"golang.org/x/time/rate"
)

// countInstancesEvery is also the largest error in the counted lifetime of an instance.
const countInstancesEvery = 10 * time.Second

// MaintainUsage counts the time of managed instances and the bytes of probes, and deletes expired usage,
// until ctx is canceled. It does so at least once, and only on the leader. It also starts the traffic statistics
// of a new leader.
func (a *API) MaintainUsage(ctx context.Context) {
	s, warning := a.server, rate.Sometimes{Interval: time.Minute}
	for {
		pause := time.Second
		if e, err := s.Elector.Engine(); err == nil && s.fleet.hasSynced() {
			pause = countInstancesEvery
			// Statistics begin now, so that a quiet period after the start does not show as uncounted.
			s.traffic.Store(e)

			if err := errors.Join(s.usage.Maintain(ctx, e), s.usage.CountProbes(ctx, e, s.ProbeUsage)); err != nil && ctx.Err() == nil {
				warning.Do(func() { s.Log.WarnContext(ctx, "cannot update the stored usage; retrying", "error", err) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}
