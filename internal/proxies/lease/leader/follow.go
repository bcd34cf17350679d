package leader

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/internal/proxies/lease"
)

// leaderPollInterval is how often Follow checks the leader.
const leaderPollInterval = 500 * time.Millisecond

// ErrMoved means that the followed process is no longer the leader.
var ErrMoved = errors.New("another replica is now the leader")

// Follow blocks while the process at url may still be the leader. A replica that has forwarded a request to that
// process cancels the request when Follow returns. Follow returns ErrMoved when another process becomes the
// leader, lease.ErrStopped when this process shuts down, or the error of ctx. It keeps waiting while no leader is
// known: this replica may merely be unable to reach the lease store, while the leader is still working.
func (el *Elector) Follow(ctx context.Context, url string) error {
	ticker := time.NewTicker(leaderPollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-el.stopping:
			return lease.ErrStopped
		case <-ticker.C:
			if err := el.checkLeader(url); err != nil {
				return err
			}
		}
	}
}

// checkLeader returns the reason to stop following url, or nil.
func (el *Elector) checkLeader(url string) error {
	s := el.current.Load()
	if errors.Is(s.why, lease.ErrStopped) {
		return lease.ErrStopped
	}

	if leader := el.Place.Leader(); s.engine != nil || s.leads || leader != "" && leader != url {
		return ErrMoved
	}
	return nil
}
