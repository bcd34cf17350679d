package slots

import (
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

// A pause within a response looks like the end of one. The more tunnels appear idle, the likelier
// it is that the quietest one really is, so the required silence is quietShare divided by their
// number, within these limits.
const (
	quietShare = 10 * time.Second
	minQuiet   = 250 * time.Millisecond
	maxQuiet   = 2 * time.Second
	// unsureQuiet applies to a tunnel that may not have carried a response yet.
	unsureQuiet = 5 * time.Second
)

// Tunnel is a connection that the broker may close. Its methods must not block.
type Tunnel interface {
	// Quiet returns how long the tunnel has been idle, or a negative duration while it waits for
	// a response. sure is true if its last request has evidently been answered.
	Quiet(now time.Time) (quiet time.Duration, sure bool)
	// Close ends an idle tunnel, and Abort one that may be in use.
	Close()
	Abort()
}

// Attach registers the tunnel that s carries until Put.
func (b *Broker) Attach(s *Slot, t Tunnel) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.tunnel, b.tunnels[s] = t, struct{}{}
	if _, held := s.account.slots[s]; !held || !s.Trial && s.proxy.Cooldowns[s.host] == reservation.Banned {
		b.closeTunnel(s, true)
	}
}

// The methods below require b.mu.

// relieve frees capacity for the requests that wait at the API.
func (b *Broker) relieve(now time.Time) {
	for _, p := range b.fleet.wanted {
		for len(p.idle) > 0 {
			b.release(p.idle[0])
			b.owed--
		}
	}
	for b.owed > 0 && b.evict(func(s *Slot) bool { return s.proxy.wanted }, now) {
		b.owed--
	}
}

// evictFor closes one idle tunnel whose capacity w could use. While w waits at the API, relieve
// does that instead.
func (b *Broker) evictFor(w *waiter, now time.Time) {
	if len(b.tunnels) == 0 || w.order == queued || time.Since(w.evictedAt) < slowOrder {
		return
	}
	needs := func(s *Slot) bool { return w.Session == "" && b.suits(w, s.proxy, now) && w.selects(s.proxy) }
	switch {
	case w.account.atQuota():
		needs = func(s *Slot) bool { return s.account == w.account }
	case !w.needsCapacity() || b.outage():
		return
	}
	if b.evict(needs, now) {
		w.evictedAt = time.Now()
	}
}

// evict closes the tunnel that has been idle longest among those that match, if any is idle.
func (b *Broker) evict(matches func(*Slot) bool, now time.Time) bool {
	var victim *Slot
	var longest time.Duration
	answered := 0
	for s := range b.tunnels {
		if !matches(s) {
			continue
		}
		quiet, sure := s.tunnel.Quiet(now)
		if sure {
			answered++
		} else {
			quiet -= min(unsureQuiet, b.options.Wait/2) - maxQuiet
		}
		if quiet > longest && (sure || quiet >= maxQuiet) {
			victim, longest = s, quiet
		}
	}
	if victim == nil || longest < min(max(quietShare/time.Duration(max(answered, 1)), minQuiet), maxQuiet, b.options.Wait/2) {
		return false
	}
	b.closeTunnel(victim, false)
	return true
}

// closeTunnel makes the tunnel's owner call Put.
func (b *Broker) closeTunnel(s *Slot, abort bool) {
	if abort {
		s.tunnel.Abort()
	} else {
		s.tunnel.Close()
	}
	s.tunnel = nil
	delete(b.tunnels, s)
}
