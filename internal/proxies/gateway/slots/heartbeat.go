package slots

import (
	"context"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	// confirmAfter replaces heartbeatEvery when the API is waiting for a confirmation.
	confirmAfter = 20 * time.Millisecond
	// probeTimeout limits the calls that test whether the API is available.
	probeTimeout = 2500 * time.Millisecond
)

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
	// This needs no timer; see sleep.
	if pause <= 0 {
		return b.ctx.Err() == nil
	}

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
	sent := b.clock.Now()
	h := b.newHeartbeat(leave, sent)
	b.link.called(sent)
	b.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	granted, err := send[shares.HeartbeatReply](ctx, b.api, http.MethodPut, token, reservation.PathHeartbeat, h)

	b.mu.Lock()
	defer b.mu.Unlock()
	b.link.returned()
	if err != nil {
		if a := b.accounts[token]; a != nil {
			b.handleAPIError(a, err)
		}
		return retryPause
	}
	now := b.clock.Now()
	changed := b.share.Renew(granted, sent.Add(max(b.options.Grace, shares.StandbyAfter)), now)
	b.link.lastHeartbeat = now
	if b.link.down {
		b.options.Log.Info("the lease API is available again")
		b.link.down = false
		b.sendDeferredReports()
	} else if !changed {
		return heartbeatEvery
	}
	return confirmAfter
}

// newHeartbeat requires b.mu.
func (b *Broker) newHeartbeat(leave bool, now time.Time) shares.Heartbeat {
	h := b.share.NewHeartbeat(leave, b.link.down, now)
	h.Gateway = b.api.gateway
	h.GraceSeconds = seconds(b.options.Grace)
	// After the last heartbeat, the broker releases its leases itself, so that they enter the API's access log.
	if !b.exitBy.IsZero() && !leave {
		h.Stopping = true
		h.GraceSeconds = seconds(min(max(b.exitBy.Sub(now), 0), shares.MaxGrace))
	}
	// The orders in flight count too, because the broker accepts their grants for overdueOrder.
	oldest := overdueOrder
	for _, a := range b.accounts {
		for s := range a.slots {
			oldest = max(oldest, now.Sub(s.renewed))
		}
	}
	h.OldestRenewal = oldest + time.Second // for a late timer
	return h
}
