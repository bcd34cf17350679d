package server

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/api/server/internal/httpapi"
)

const banTrialInterval = 5 * time.Second

// ReplaceRefusedPools replaces the members of pools with replacement.bans that a site refuses altogether, until ctx is
// canceled. It checks at least once, and only on the leader.
func (a *API) ReplaceRefusedPools(ctx context.Context) {
	s, warning := a.server, rate.Sometimes{Interval: time.Minute}
	for {
		if e, err := s.Elector.Engine(); err == nil && s.fleet.hasSynced() {
			bounded, cancel := context.WithTimeout(ctx, httpapi.KubeWriteTimeout)
			err := checkBanTrials(bounded, s.Objects, s.fleet, s.traffic.Store(e), s.Clock.Now())
			cancel()
			if err != nil && ctx.Err() == nil {
				warning.Do(func() { s.Log.WarnContext(ctx, "cannot replace the members of a refused pool; retrying", "error", err) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(banTrialInterval):
		}
	}
}
