package slots

import (
	"context"
	"errors"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	sweepEvery = 100 * time.Millisecond
	// A token in use is verified after sweepsPerCheck sweeps without a call.
	sweepsPerCheck = 10
	// forgetAfter is how long the state of a token (its account) is retained after its last request, if it holds
	// no leases.
	forgetAfter = 30 * time.Second
	// maxOutage is how long a tunnel stays open while a lease without grace cannot be renewed, unless its TTL is longer.
	// The lease may still be valid after its TTL, because the API does not count its own downtime.
	maxOutage  = time.Minute
	retryPause = 250 * time.Millisecond
)

// account holds the slots of one API token. A slot is a lease that carries one request or tunnel at a time.
type account struct {
	token, name string
	quota       int
	// maxSpares applies if there is a quota. The gateways together retain at most half of it.
	maxSpares int
	slots     map[*Slot]struct{}
	// feed follows the proxies that the token may lease. selections caches the results of confine.
	feed       *feed
	selections recent.Map[string, *Selection]
	// autoscaledPools is from the latest sync.
	autoscaledPools []string
	// exhaustedPools lists the pools that have reached their byte limit, as namespace/name.
	exhaustedPools []string
	bytes          byteCounts
	// ordering counts the orders (API calls that acquire a slot) in flight. The queued map counts, by target host,
	// the orders that are waiting at the API for capacity.
	ordering int
	queued   map[string]int
	// released lists the slots whose release the API has not confirmed.
	released []string
	wake     chan struct{}
	used     time.Time
}

// Login verifies a token, and waits until the broker has the list of proxies, which it needs to serve requests.
func (b *Broker) Login(ctx context.Context, token string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, err := b.login(ctx, token)
	return err
}

// login returns the account of a token. If the API's feed has not yet delivered the list of proxies, login waits
// for it. It requires b.mu, and unlocks it while it waits.
func (b *Broker) login(ctx context.Context, token string) (*account, error) {
	if a := b.accounts[token]; a != nil && a.feed.known {
		return a, nil
	}
	ctx, cancel := context.WithTimeout(ctx, b.options.Wait)
	defer cancel()
	a, err := b.verify(ctx, token)
	if err != nil {
		return nil, err
	}
	synced := a.feed.synced
	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-synced:
		return a, nil
	case <-ctx.Done():
		return nil, errUnavailable
	}
}

// verify finds or creates the account of a token. An unknown token creates no state.
func (b *Broker) verify(ctx context.Context, token string) (*account, error) {
	for b.accounts[token] == nil {
		b.mu.Unlock()
		synced, err := b.checkToken(ctx, token)
		_, refused := errors.AsType[*Refusal](err)
		again := err != nil && !refused && sleep(ctx, retryPause)
		b.mu.Lock()
		switch {
		case again:
		case refused:
			return nil, err
		case err != nil:
			b.options.Log.DebugContext(ctx, "cannot verify a token", "error", err)
			return nil, b.api.explain(*errUnverified)
		case b.accounts[token] == nil:
			a := &account{
				token: token, name: synced.Client, quota: synced.Quota, used: b.clock.Now(),
				slots: map[*Slot]struct{}{}, queued: map[string]int{}, wake: make(chan struct{}, 1),
			}
			b.accounts[token] = a
			b.setNamespaces(a, synced.Namespaces)
			b.applyByteLimits(a, &synced)
			b.tasks.Go(func() { b.maintain(a) })
			notify(b.beatNow)
		}
	}
	return b.accounts[token], nil
}

func (b *Broker) checkToken(ctx context.Context, token string) (reservation.Synced, error) {
	select {
	case b.verifying <- struct{}{}:
		defer func() { <-b.verifying }()
	case <-ctx.Done():
		return reservation.Synced{}, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return post[reservation.Synced](ctx, b.api, token, reservation.PathSync, reservation.Sync{})
}

func (a *account) atQuota() bool { return a.quota > 0 && len(a.slots)+a.ordering >= a.quota }

func (a *account) idleSlot() *Slot {
	for s := range a.slots {
		if !s.busy {
			return s
		}
	}
	return nil
}

// idleInSessions counts the proxies on which the account's sessions have an idle slot.
func (a *account) idleInSessions() int {
	proxies := map[*proxy]struct{}{}
	for s := range a.slots {
		if s.binding != nil && !s.busy {
			proxies[s.proxy] = struct{}{}
		}
	}
	return len(proxies)
}

func (a *account) pendingReleases() []string {
	return slices.Clone(a.released[:min(len(a.released), reservation.MaxIDs)])
}

// maintain renews and releases the account's slots, until the account is unused or the broker stops.
func (b *Broker) maintain(a *account) {
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	for sweeps := 0; ; {
		var renew []*Slot
		select {
		case <-b.ctx.Done():
			b.releaseAll(a)
			return
		case <-a.wake:
		case <-ticker.C:
			sweeps++
			var active bool
			if renew, active = b.sweep(a); !active {
				return
			}
		}
		if sent, err := b.sync(b.ctx, a, renew, sweeps >= sweepsPerCheck); err != nil {
			sleep(b.ctx, retryPause)
		} else if sent {
			sweeps = 0
		}
	}
}

// sweep calls sweepSlot on each of the account's slots, and returns those to renew. It removes an account that
// has no slots and has been unused for forgetAfter. active is false once the account has been removed.
func (b *Broker) sweep(a *account) (renew []*Slot, active bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Now()
	if len(a.slots)+a.ordering+len(a.released) == 0 && now.Sub(a.used) > forgetAfter && b.accounts[a.token] == a && !b.link.down {
		// A parked tunnel must still be closed if its token is revoked.
		a.used = now
		if len(b.tunnels.parkedOf(a)) == 0 {
			delete(b.accounts, a.token)
		}
	}
	a.maxSpares = int(float64(a.quota) * b.share.Portion() / 2)
	for s := range a.slots {
		if s.hold != nil {
			s.hold.endIfUnwanted()
		}
		if b.sweepSlot(s, now) && len(renew) < reservation.MaxIDs {
			renew = append(renew, s)
		}
	}
	b.freeForAPIWaiters(now)
	if b.link.down {
		b.checkByteLimits(a)
		b.endOwnCooldowns(now)
	}
	return renew, b.accounts[a.token] == a
}

// sweepSlot releases s if it is idle and no longer worth holding, or drops it if it has gone too long without a
// renewal. Otherwise it reports whether s is due for renewal.
func (b *Broker) sweepSlot(s *Slot, now time.Time) (due bool) {
	switch {
	case !s.busy && (!s.valid(now) || b.dispensable(s, now)):
		s.release()
	case now.Sub(s.renewed) > b.options.TTL+s.grace() && (s.GraceSeconds > 0 || now.Sub(s.renewed) > maxOutage):
		s.lose()
	default:
		return s.doubtful || now.Sub(s.renewed) > b.options.TTL/3
	}
	return false
}

// dispensable reports whether the idle slot s is unused or too old, and the API has responded since its last use.
func (b *Broker) dispensable(s *Slot, now time.Time) bool {
	unwanted := !b.reusable(s, now) || now.Sub(s.idleSince) > keepIdle
	return unwanted && !b.link.doubtful(now) && !b.link.lastHeartbeat.Before(s.idleSince) && !s.spare(now)
}

// sync sends the account's renewals and pending releases to the API, if there are any or force is true.
func (b *Broker) sync(ctx context.Context, a *account, renew []*Slot, force bool) (sent bool, err error) {
	b.mu.Lock()
	message, now := reservation.Sync{Release: a.pendingReleases()}, b.clock.Now()
	for _, s := range renew {
		message.Renew, s.doubtful = append(message.Renew, s.ID), false
	}
	b.mu.Unlock()
	if len(message.Release)+len(renew) == 0 && !force {
		return false, nil
	}
	synced, err := post[reservation.Synced](ctx, b.api, a.token, reservation.PathSync, message)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.handleAPIError(a, err)
		return true, err
	}
	a.quota, a.released = synced.Quota, a.released[len(message.Release):]
	a.autoscaledPools = synced.AutoscaledPools
	b.setNamespaces(a, synced.Namespaces)
	b.applyByteLimits(a, &synced)
	for _, s := range renew {
		s.renewed = now
		if slices.Contains(synced.Lost, s.ID) {
			s.lose()
		}
	}
	return true, nil
}

// handleAPIError handles the error of an API call made with the account's token. If the token has been revoked,
// it removes the account and stops its transfers.
func (b *Broker) handleAPIError(a *account, err error) {
	r := b.refusal(err)
	if r != ErrLogin && r.Code != "forbidden" {
		return
	}
	if b.accounts[a.token] == a {
		delete(b.accounts, a.token)
	}
	b.cutOff(a, func(*proxy) *Refusal { return r })
}

func (b *Broker) releaseAll(a *account) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.ctx), 3*time.Second)
	defer cancel()
	b.mu.Lock()
	for s := range a.slots {
		s.release()
	}
	b.mu.Unlock()
	for sent, err := true, error(nil); sent && err == nil; {
		if sent, err = b.sync(ctx, a, nil, false); err != nil {
			b.options.Log.Warn("cannot release leases; they expire with their TTL", "client", a.name, "error", err)
		}
	}
}
