package slots

import (
	"context"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	// confirmAfter replaces heartbeatEvery when the API is waiting for a confirmation.
	confirmAfter = 20 * time.Millisecond
	// probeTimeout limits the calls that tell whether the API is available.
	probeTimeout = 2500 * time.Millisecond
	// keepFor is how long after its last request to a recalled site the gateway asks for reservation.SiteUse.Keep.
	keepFor = 10 * time.Second
)

// share is what the API has granted the gateway of every site limit; see reservation.Share.
type share struct {
	fraction reservation.Share
	// holds is the fraction, or an earlier and larger one that recent requests still occupy.
	holds    reservation.Share
	stamp    reservation.Stamp
	sequence int
	// received is when the latest allowance arrived, and until is when it expires.
	received, until time.Time
	recalled, kept  map[reservation.SiteID]bool
}

// sendHeartbeats renews the share while the broker has accounts, and returns it otherwise. The gateway has no token
// of its own. The heartbeats are also how the broker learns that an outage is over.
func (b *Broker) sendHeartbeats() {
	var token string
	for pause := time.Duration(0); b.awaitHeartbeat(pause); {
		current := b.anyToken()
		if current == "" && token != "" {
			b.heartbeat(b.ctx, token, true)
		}
		token, pause = current, heartbeatEvery
		if token != "" {
			pause = b.heartbeat(b.ctx, token, false)
		}
	}
	if token != "" {
		b.heartbeat(context.WithoutCancel(b.ctx), token, true)
	}
}

func (b *Broker) awaitHeartbeat(pause time.Duration) bool {
	select {
	case <-b.ctx.Done():
		return false
	case <-b.loggedIn:
	case <-time.After(pause):
	}
	return true
}

// heartbeat sends one heartbeat, applies the response, and returns the time until the next.
func (b *Broker) heartbeat(ctx context.Context, token string, leave bool) time.Duration {
	b.mu.Lock()
	sent := b.options.Clock.Now()
	h, reported := b.newHeartbeat(leave, sent)
	b.expectResponse(sent)
	b.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	granted, err := send[reservation.Allowance](ctx, b.api, http.MethodPut, token, reservation.PathHeartbeat, h)
	if errors.Is(err, errNotFound) {
		// An older API grants no share, so every request to a limited host needs an order.
		_, err = post[reservation.Synced](ctx, b.api, token, reservation.PathSync, reservation.Sync{})
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.unansweredSince = time.Time{}
	if err != nil {
		if a := b.accounts[token]; a != nil {
			b.handleAPIError(a, err)
		}
		return retryPause
	}
	for a, spent := range reported {
		a.reported = spent
	}
	changed := b.down || granted.Share != b.share.fraction || granted.Stamp.Recalls != b.share.stamp.Recalls
	b.share.apply(granted, b.options.Clock.Now(), sent.Add(max(b.options.Grace, reservation.StandbyAfter)))
	b.endOutage()
	if changed {
		return confirmAfter
	}
	return heartbeatEvery
}

// The methods below require b.mu.

// newHeartbeat reports on the allowances, and drops those that no longer matter. It also returns the value of
// allowance.spent that each report covers.
func (b *Broker) newHeartbeat(leave bool, now time.Time) (reservation.Heartbeat, map[*allowance]int) {
	s := &b.share
	s.sequence++
	h := reservation.Heartbeat{Gateway: b.api.gateway, Sequence: s.sequence, GraceSeconds: seconds(b.options.Grace), Leave: leave}
	// While the broker is cut off it may still be spending, so it confirms nothing.
	confirms := leave || !b.down
	if confirms {
		h.Confirms = s.stamp
	}
	if leave {
		s.fraction = 0
	}
	reported, fits := map[*allowance]int{}, true
	for name, a := range b.allowances {
		if a.expire(now) {
			delete(b.allowances, name)
			continue
		}
		if !leave && !s.recalled[a.id] {
			fits = fits && a.fits(s.fraction)
		} else if use, needed := a.use(s, now); confirms && needed {
			h.Sites, reported[a] = append(h.Sites, use), a.spent
		}
	}
	if fits {
		s.holds = s.fraction
	}
	h.Holds = s.holds
	return h, reported
}

// use returns the report on a recalled site, and whether it has any content.
func (a *allowance) use(s *share, now time.Time) (use reservation.SiteUse, needed bool) {
	use = reservation.SiteUse{Site: a.name, Spent: a.spent != a.reported}
	if a.limit.Concurrent < reservation.Unlimited {
		use.Open, use.Keep = a.local, now.Sub(a.used) < keepFor && s.fraction.Of(a.limit.Concurrent) > 0
	}
	if !use.Keep {
		delete(s.kept, a.id)
	}
	if use.Spent {
		use.ByProxy = map[string]int{}
		for uid, times := range a.byProxy {
			use.ByProxy[uid] = len(times)
		}
	}
	return use, use.Spent || use.Keep || use.Open > 0
}

func (s *share) apply(granted reservation.Allowance, now, until time.Time) {
	s.fraction, s.holds, s.stamp = granted.Share, max(s.holds, granted.Share), granted.Stamp
	s.received, s.until = now, until
	s.recalled, s.kept = setOf(granted.Recalled), setOf(granted.Kept)
}

func setOf(ids []reservation.SiteID) map[reservation.SiteID]bool {
	set := make(map[reservation.SiteID]bool, len(ids))
	for _, id := range ids {
		set[id] = true
	}
	return set
}
