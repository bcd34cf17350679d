package client

import (
	"context"
	"fmt"
	"time"
)

const (
	// renewalsPerTTL is how many times a lease is renewed within its TTL. Renewing early leaves time to retry a
	// failed renewal.
	renewalsPerTTL = 3
	// attemptsPerTTL limits one renewal attempt to TTL/attemptsPerTTL, so that a hung attempt leaves time for
	// another.
	attemptsPerTTL = 5
	// maxMargin is the most by which the client shortens a lease's TTL as a safety margin. The client treats a
	// lease as expired slightly before the server does, so that requests in flight have time to finish.
	maxMargin = 2 * time.Second
)

// localTTL returns ttl minus a safety margin. The margin is a tenth of ttl, up to maxMargin.
func localTTL(ttl time.Duration) time.Duration { return ttl - min(ttl/10, maxMargin) }

// Renew extends the lease so that it expires ttl from now, and uses ttl for later renewals. A ttl of 0 means the
// current TTL. A Lease renews itself in the background, so call Renew only to change the TTL.
func (l *Lease) Renew(ctx context.Context, ttl time.Duration) (Renewal, error) {
	if ttl == 0 {
		ttl = l.snapshot().ttl
	}
	return l.renew(ctx, ttl, renewCall(l.ID(), ttl))
}

func (l *Lease) renew(ctx context.Context, ttl time.Duration, op call) (Renewal, error) {
	renewal, sent, err := l.client.renew(ctx, l.ID(), op)
	if err != nil {
		return Renewal{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.state
	s.ttl = min(ttl, time.Duration(renewal.TTLSeconds)*time.Second)
	s.healthy, s.draining = renewal.ProxyHealthy, renewal.ProxyDraining
	s.renewed = sent
	if expiry := sent.Add(localTTL(s.ttl)); expiry.After(s.expiry) { // a renewal never shortens the lease
		s.expiry = expiry
	}
	return renewal, nil
}

// renewLoop renews the lease until the lease ends. It retries a failed renewal for as long as the lease has not
// expired.
func (l *Lease) renewLoop() {
	defer close(l.renewerDone)
	var failed error
	for failures := 0; ; {
		if sleep(l.ctx, l.pause(failed, failures)) != nil {
			return
		}
		err := l.renewOnce()
		switch {
		case err == nil:
			failures, failed = 0, nil
			continue
		case l.Err() != nil:
			return
		case leaseEnded(err):
			l.end(err)
			return
		}
		failures, failed = failures+1, err
		left := time.Until(l.snapshot().expiry)
		if left <= 0 {
			l.end(fmt.Errorf("lease %s: %w; last: %w", l.ID(), ErrExpired, err))
			return
		}
		l.client.options.Log.WarnContext(l.ctx, "cannot renew the lease; retrying", "lease", l, "left", left, "error", err)
	}
}

// pause returns the time until the next renewal attempt.
func (l *Lease) pause(failed error, failures int) time.Duration {
	s := l.snapshot()
	if failures == 0 {
		early := l.client.options.Jitter() / 10
		return time.Until(s.renewed.Add(time.Duration((1 - early) * float64(s.ttl) / renewalsPerTTL)))
	}
	again := min(l.client.backoff(failed, failures-1), s.ttl/(2*attemptsPerTTL))
	return min(again, time.Until(s.expiry))
}

// renewOnce makes one renewal attempt, with a deadline no later than the lease's expiry.
func (l *Lease) renewOnce() error {
	s := l.snapshot()
	ctx, cancel := context.WithDeadline(l.ctx, s.expiry)
	defer cancel()
	op := renewCall(l.ID(), s.ttl)
	op.once, op.timeout = true, min(defaultTimeout, s.ttl/attemptsPerTTL)
	_, err := l.renew(ctx, s.ttl, op)
	return err
}

// checkActive returns an error if the lease has ended. It also compares the expiry with the clock: after the
// process was suspended, the lease may have expired without the renewal goroutine having noticed yet.
func (l *Lease) checkActive() error {
	if err := l.Err(); err != nil {
		return err
	}
	if time.Now().After(l.snapshot().expiry) {
		return fmt.Errorf("lease %s: %w", l.ID(), ErrExpired)
	}
	return nil
}
