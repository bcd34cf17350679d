package slots

import (
	"slices"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// keepIdle is how long an unused slot (a lease that the gateway reuses) is kept before it is released. It is
	// released sooner if another request needs the proxy's capacity.
	keepIdle = 2 * time.Second
	// maxAge is how long after its grant a slot may be reused, except during an API outage. It also bounds the
	// delay before changed proxy credentials take effect, if the proxy still accepts the old ones.
	maxAge = 30 * time.Second
	// briefAge replaces maxAge for a session's slot, because another gateway replica may move the session to a
	// different proxy. It also applies if the slot's API token has a quota of leases, because another replica may
	// need that quota.
	briefAge = time.Second
	// contendedAge replaces maxAge while the API has queued lease requests that are waiting for the slot's proxy.
	contendedAge = 250 * time.Millisecond
	// quotaUses is how many times a token at its quota may use one slot. Such a token cannot get another slot
	// until it releases one, so the limit makes it rotate between proxies.
	quotaUses = 4
	// An account retains its last slot on a proxy for keepSpare, so that it has one if an outage begins. That applies
	// to at most maxSpares slots, and to proxies with at least minSpareCapacity, where one lease is not much load.
	keepSpare        = 30 * time.Second
	maxSpares        = 256
	minSpareCapacity = 4
	// keepLast is how long after its last request to a pool an account retains one slot in it, for a job that runs periodically.
	keepLast = 15 * time.Minute
	// yieldSpareAfter is how long a spare slot is withheld from requests that need its capacity. Another gateway's
	// surplus usually serves them sooner.
	yieldSpareAfter = 300 * time.Millisecond
	// maxOffers limits how many waiting requests are checked when a slot becomes free. Requests further back in
	// the queue find free slots by polling.
	maxOffers = 128
)

// Slot is the right to send one request or tunnel at a time through a proxy. Its exported fields do not change, so
// the caller can still use them after Put, to report a request's result to the API.
type Slot struct {
	reservation.Grant
	// Client is the name of the API token that the slot was leased with.
	Client string

	account *account
	proxy   *proxy
	// selection is that of the request which ordered the slot.
	selection *Selection
	// binding is set if the slot belongs to a session.
	binding                     *binding
	granted, renewed, idleSince time.Time
	// ttl is Options.TTL.
	ttl  time.Duration
	uses int
	busy bool
	// run is that of the latest request.
	run string
	// timed is true while the slot carries a request that counts towards its proxy's slowness.
	timed bool
	// A retired slot is released after its current use. A doubtful slot's lease may no longer be valid, so the
	// next periodic check (Broker.sweep) has it renewed to find out.
	retired, doubtful bool
	// loginRejected is true if the proxy has rejected the slot's login. Only an outage of the API lets it be reused.
	loginRejected bool
	// fromShare is false if the API counted the slot's only request against its host's limits. site is set while the
	// slot carries a request to a limited host.
	fromShare bool
	site      *shares.Account
	// hold is set while the slot carries a tunnel.
	hold   *Hold
	bytes  *atomic.Int64
	cutOff atomic.Pointer[Refusal]
}

// Put ends the caller's use of s, which had the given result.
func (b *Broker) Put(s *Slot, r Result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Now()
	b.fleet.conclude(s.proxy, r, now)
	b.endUse(s, now)
}

// RejectLogin records that the proxy of s has rejected its login, so that the next request gets a new lease, with the
// login that is stored by then. It reports whether that may be another, because s is older than its current request.
func (b *Broker) RejectLogin(s *Slot) (mayBeOutdated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for other := range s.proxy.slots {
		other.loginRejected = other.loginRejected || other.Endpoint == s.Endpoint
	}

	return s.uses > 1
}

// The methods below require b.mu.

// adopt turns a lease that the API granted for the waiting request w into a busy slot. `ordered` is when the lease
// was requested; the TTL is counted from then.
func (b *Broker) adopt(w *waiter, g reservation.Grant, fromShare bool, ordered time.Time) *Slot {
	a, p := w.account, b.fleet.find(g.Proxy)
	fromShare = fromShare || !b.fleet.limited(w.Host)
	s := &Slot{
		Grant: g, Client: a.name, account: a, proxy: p, selection: w.Selection, granted: b.clock.Now(), renewed: ordered,
		busy: true, retired: g.Trial || !fromShare, fromShare: fromShare, bytes: a.bytes.of(p), ttl: b.options.TTL,
	}
	a.slots[s], p.slots[s] = struct{}{}, struct{}{}
	if w.Session != "" {
		s.binding = b.sessions.confirm(w.bindingKey(), s)
	}
	return s
}

// offer passes a free slot to the oldest waiter that can use it. Otherwise the slot becomes idle or is released. One
// that is merely too old becomes idle too, in case the API turns out to be unavailable.
func (b *Broker) offer(s *Slot, now time.Time) {
	waiters, reusable := b.waiters[:min(len(b.waiters), maxOffers)], b.reusable(s, now)

	// In a full pool, the place goes to the token that holds the fewest.
	if b.outranked(s.account, len(s.account.slots)-1, s.proxy, now) && s.proxy.wanted {
		s.release()

		return
	}

	if w := b.neediestRun(s, "", now); w != nil {
		b.deliver(w, s, nil)

		return
	}

	if reusable {
		if i := slices.IndexFunc(waiters, func(w *waiter) bool { return b.accepts(w, s, now) }); i >= 0 {
			b.deliver(waiters[i], s, nil)
			return
		}
	}
	s.idleSince = now
	if s.valid(now) && (!s.proxy.wanted || b.link.doubtful(now) || !s.yields(now)) {
		s.busy, s.proxy.idle = false, append(s.proxy.idle, s)
		if reusable {
			return
		}
	} else {
		s.release()
	}
	if i := slices.IndexFunc(waiters, func(w *waiter) bool { return w.account == s.account && w.needsCapacity() }); i >= 0 {
		waiters[i].pausedUntil = time.Time{}
		b.advance(waiters[i], now)
	}
}

// valid reports whether the API still reserves s for the gateway. A renewal is due after a third of the TTL.
func (s *Slot) valid(now time.Time) bool {
	return !s.retired && s.proxy.Available && now.Sub(s.renewed) <= max(s.ttl*9/10, s.ttl/3+s.grace())
}

func (b *Broker) reusable(s *Slot, now time.Time) bool {
	return s.valid(now) && (now.Sub(s.granted) <= s.maxAge() || b.link.doubtful(now))
}

func (s *Slot) grace() time.Duration { return time.Duration(s.GraceSeconds) * time.Second }

// spare reports whether the idle slot s is worth holding for an outage. A token with a quota may need it elsewhere,
// so it retains only its sessions' slots, and only while it is well below that quota.
// Spares take at most half of a proxy, because they stay reserved for the grace period if the gateway crashes.
func (s *Slot) spare(now time.Time) bool {
	a, p := s.account, s.proxy
	switch {
	case s.GraceSeconds == 0 || p.slotOf(a, s) || slices.Index(p.idle, s) >= max(p.MaxLeases/2, 1):
		return false
	case a.quota > 0:
		return s.binding != nil && now.Sub(s.idleSince) < keepSpare && a.idleInSessions() <= a.maxSpares
	case !s.lastInPool():
		return now.Sub(s.idleSince) < keepSpare && len(a.slots) <= maxSpares && p.MaxLeases >= minSpareCapacity
	case s.Autoscaled || slices.Contains(a.autoscaledPools, p.pool()):
		return now.Sub(s.idleSince) < keepSpare
	}
	return now.Sub(s.idleSince) < keepLast
}

// lastInPool reports whether the account has no other reusable slot in the pool of s.
func (s *Slot) lastInPool() bool {
	pool := s.proxy.pool()
	for other := range s.account.slots {
		if other != s && !other.retired && other.proxy.pool() == pool {
			return false
		}
	}
	return true
}

// yields reports whether the idle slot s is released if its capacity is needed.
func (s *Slot) yields(now time.Time) bool {
	p := s.proxy
	return p.MaxLeases < minSpareCapacity || p.wanted && now.Sub(p.wantedSince) > yieldSpareAfter || !s.spare(now)
}

// surplus returns the longest idle slot on p that yields, or nil.
func (p *proxy) surplus(now time.Time) *Slot {
	for _, s := range p.idle {
		if s.yields(now) {
			return s
		}
	}
	return nil
}

// slotOf reports whether an account has a reusable slot on p, other than `except`.
func (p *proxy) slotOf(a *account, except *Slot) bool {
	for s := range p.slots {
		if s.account == a && s != except && !s.retired {
			return true
		}
	}
	return false
}

func (s *Slot) maxAge() time.Duration {
	switch {
	case s.loginRejected, s.account.atQuota() && s.uses >= quotaUses:
		return -1
	case s.proxy.wanted:
		return contendedAge
	case s.binding != nil || s.account.quota > 0:
		return briefAge
	}
	return maxAge
}

// release drops s and releases its lease in the background. Request results can still be reported for the lease
// afterwards: the API records a release by the gateway as an expiry, and accepts reports on recently expired
// leases.
func (s *Slot) release() {
	if s.drop() {
		s.account.release(s.ID)
	}
}

func (a *account) release(id string) {
	a.released = append(a.released, id)
	notify(a.wake)
}

func notify(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// lose drops a slot that the API no longer honors, and aborts its tunnel.
func (s *Slot) lose() {
	s.drop()
	if s.hold != nil {
		s.hold.close(true)
	}
}

func (s *Slot) leaveIdle() {
	i := slices.Index(s.proxy.idle, s)
	s.proxy.idle = slices.Delete(s.proxy.idle, i, i+1)
}

// drop removes s from its account and proxy, and reports whether it was still held.
func (s *Slot) drop() bool {
	if _, held := s.account.slots[s]; !held {
		return false
	}
	delete(s.account.slots, s)
	delete(s.proxy.slots, s)
	if !s.busy {
		s.leaveIdle()
	}
	s.retired = true
	return true
}
