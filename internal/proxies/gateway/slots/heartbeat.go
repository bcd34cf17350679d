package slots

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	// confirmAfter replaces heartbeatEvery when the API is waiting for a confirmation.
	confirmAfter = 20 * time.Millisecond
	// probeTimeout limits the calls that test whether the API is available.
	probeTimeout = 2500 * time.Millisecond
	// keepFor is how long after its last request to a recalled site the gateway asks for reservation.SiteUse.Keep.
	keepFor = 10 * time.Second
)

// share is what the API has granted the gateway of every site limit; see reservation.Share.
type share struct {
	reservation.Allowance
	// holds is the granted share, with the parts of earlier ones that recent requests still occupy.
	holds reservation.Share
	// sequence counts the heartbeats, and answered is the latest one that got a response.
	sequence, answered int
	// received is when the latest allowance arrived, and until is when it expires.
	received, until time.Time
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
	case <-b.beatNow:
	case <-time.After(pause):
	}
	return true
}

// heartbeat sends one heartbeat, applies the response, and returns the time until the next.
func (b *Broker) heartbeat(ctx context.Context, token string, leave bool) time.Duration {
	b.mu.Lock()
	sent := b.options.Clock.Now()
	h := b.newHeartbeat(leave, sent)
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
	s, pause := &b.share, heartbeatEvery
	if b.down || granted.Share != s.Share || !maps.Equal(granted.Recalled, s.Recalled) {
		pause = confirmAfter
	}
	s.Allowance, s.holds, s.answered = granted, s.holds|granted.Share, h.Sequence
	s.received, s.until = b.options.Clock.Now(), sent.Add(max(b.options.Grace, reservation.StandbyAfter))
	b.endOutage()
	return pause
}

// newHeartbeat requires b.mu.
func (b *Broker) newHeartbeat(leave bool, now time.Time) reservation.Heartbeat {
	s := &b.share
	s.sequence++
	h := reservation.Heartbeat{Gateway: b.api.gateway, Sequence: s.sequence, GraceSeconds: seconds(b.options.Grace), Leave: leave}
	// After the last heartbeat, the broker releases its leases itself, so that they enter the API's access log.
	if !b.exitBy.IsZero() && !leave {
		h.Stopping, h.GraceSeconds = true, seconds(min(max(time.Until(b.exitBy), 0), reservation.MaxGrace))
	}
	// While the broker is cut off it may still be spending, so it confirms nothing.
	if !b.down {
		h.Confirms, h.OldestRenewal = s.answered, b.oldestRenewal()
	}
	if leave {
		// The last turn at a fast site is not worth withholding the share from a successor.
		s.Share, now = 0, now.Add(reservation.SilentAfter)
	}
	var fits bool
	h.Sites, fits = b.reviewAllowances(now)
	if fits {
		s.holds = s.Share
	}
	h.Holds = s.holds
	return h
}

// oldestRenewal requires b.mu. It includes the orders in flight, whose grants the broker accepts for overdueOrder.
func (b *Broker) oldestRenewal() time.Duration {
	oldest := overdueOrder
	for _, a := range b.accounts {
		for s := range a.slots {
			oldest = max(oldest, time.Since(s.extended))
		}
	}
	return oldest + time.Second // for a late timer
}

// reviewAllowances returns the use of the recalled sites, and whether the use of all sites fits the granted share. It
// drops the allowances that no longer matter, and requires b.mu.
func (b *Broker) reviewAllowances(now time.Time) (uses map[reservation.SiteID]reservation.SiteUse, fits bool) {
	uses, fits = map[reservation.SiteID]reservation.SiteUse{}, true
	for name, a := range b.allowances {
		use, own := reservation.SiteUse{Limit: a.occupied(now)}, b.share.Share.Of(a.limit)
		use.Keep = a.limit.Concurrent < reservation.Unlimited && now.Sub(a.used) < keepFor && own.Concurrent > 0
		fits = fits && own.Covers(use.Limit)
		kept, recalled := b.share.Recalled[a.id]
		if recalled {
			b.share.Recalled[a.id] = kept && use.Keep
		}
		switch unused := use == (reservation.SiteUse{}); {
		case unused && a.isIdle(now):
			delete(b.allowances, name)
		case recalled && !unused:
			uses[a.id] = use
		}
	}
	return uses, fits
}

// isIdle reports whether no request has needed the allowance for longer than its limit could delay one.
func (a *allowance) isIdle(now time.Time) bool {
	return a.open == 0 && !a.queued && now.Sub(a.used) > reservation.StandbyAfter+interval(a.limit.PerMinute)
}
