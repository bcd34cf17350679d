package slots

import "time"

// A slot is the right to send one request or tunnel at a time through a proxy. The broker evicts an idle tunnel to
// free its slot for another request. It either closes the tunnel or parks it. A parked tunnel stays open without a
// slot, and must get one again before it resumes (see Hold).
//
// A silent tunnel may be idle, or only pausing within a response. The more tunnels there are to choose from, the
// likelier it is that the quietest one is idle. The broker therefore closes a tunnel after a silence of
// quietShare / n, where n is the number of tunnels to choose from. Only tunnels whose last request was answered
// count toward n. The required silence is clamped between minQuiet and maxQuiet, and then capped at half of
// Options.Wait, the time that a request may wait for a slot.
const (
	quietShare = 10 * time.Second
	minQuiet   = 250 * time.Millisecond
	maxQuiet   = 2 * time.Second
	// unsureQuiet is the silence required before evicting a tunnel that may not have carried a response yet. It
	// is capped at half of Options.Wait.
	unsureQuiet = 5 * time.Second
	// parkQuiet is the silence required before parking a tunnel. It is short, because parking too early only
	// makes the tunnel wait for a slot.
	parkQuiet = 20 * time.Millisecond
	// rotateAfter is how long a request waits for capacity before a busy tunnel has to make way.
	rotateAfter = time.Second
)

// tunnels holds the open tunnels.
type tunnels struct {
	// held has the slots that carry a tunnel.
	held map[*Slot]struct{}
	// parked has the tunnels that gave up their slot while idle, by proxy UID.
	parked map[string]map[*Hold]struct{}
	// wait is Options.Wait.
	wait time.Duration
}

// The methods below require b.mu.

// freeForAPIWaiters frees capacity for the requests that are queued at the API. On the proxies that those requests
// are waiting for, it releases idle slots and evicts idle tunnels.
func (b *Broker) freeForAPIWaiters(now time.Time) {
	if b.link.doubtful(now) {
		return
	}
	for _, p := range b.fleet.wanted {
		for s := p.surplus(now); s != nil; s = p.surplus(now) {
			s.release()
			b.slotsToFree--
		}
	}
	for ; b.slotsToFree > 0; b.slotsToFree-- {
		if !b.tunnels.evict(func(s *Slot) bool { return s.proxy.wanted }, now) {
			return
		}
	}
}

// evictFor evicts one idle tunnel to free a slot for the waiting request w, and reports whether it did. If w's
// account is at its quota, evictFor picks one of that account's tunnels. Otherwise it picks a tunnel on a proxy
// that w could use. It does nothing while w is queued at the API, because freeForAPIWaiters handles that case.
func (b *Broker) evictFor(w *waiter, now time.Time) bool {
	if len(b.tunnels.held) == 0 || w.order == queued && !b.link.down || now.Before(w.evictAfter) {
		return false
	}
	needs := b.neededSlots(w, now)
	if needs == nil || b.tunnels.evictionCandidate(needs, now) == nil {
		return false
	}
	w.evictAfter = now.Add(retryPause)
	return b.tunnels.evict(needs, now)
}

// rotateFor ends a busy tunnel after its current response, if such tunnels have kept w from every proxy for some time.
// Its client then queues for a new one, so more connections than slots take turns instead of being refused.
func (b *Broker) rotateFor(w *waiter, now time.Time) {
	if w.pool == nil || w.Session != "" || w.waited(now) < rotateAfter || now.Before(w.rotateAt) || !b.fleet.allFull(w, now) {
		return
	}
	w.rotateAt = now.Add(rotateAfter)
	var oldest *Slot
	for s := range b.tunnels.held {
		if w.allows(s.proxy) && w.selects(s.proxy) && (oldest == nil || s.hold.since.Before(oldest.hold.since)) && s.hold.tunnel.MayRotate() {
			oldest = s
		}
	}
	if oldest != nil {
		oldest.hold.tunnel.End(maxQuiet / 4)
	}
}

// neededSlots returns a filter for the slots whose eviction would help w, or nil if none would.
func (b *Broker) neededSlots(w *waiter, now time.Time) func(*Slot) bool {
	switch {
	case b.link.down:
		return func(s *Slot) bool { return !s.retired && b.accepts(w, s, now) }
	case w.account.atQuota():
		return func(s *Slot) bool { return s.account == w.account }
	case !w.needsCapacity() || b.link.doubtful(now):
		return nil
	}
	return func(s *Slot) bool { return w.Session == "" && b.fleet.suits(w, s.proxy, now) && w.selects(s.proxy) }
}

// evict frees a matching slot whose tunnel is idle, and reports whether there was one. If the proxy is Managed (run by
// Fairlead), it parks the tunnel. Otherwise it closes the tunnel: a parked one would still count against a proxy
// vendor's limit on open connections.
func (t *tunnels) evict(matches func(*Slot) bool, now time.Time) bool {
	switch s := t.evictionCandidate(matches, now); {
	case s == nil:
		return false
	case s.proxy.Managed:
		s.hold.park(now)
	default:
		s.hold.close(false)
	}
	return true
}

// evictionCandidate returns a matching slot whose tunnel has been silent long enough to be evicted, or nil. It
// picks the quietest tunnel that can be parked. If none qualifies, it picks the quietest tunnel that would have to
// be closed.
func (t *tunnels) evictionCandidate(matches func(*Slot) bool, now time.Time) *Slot {
	var best [2]struct { // the best candidate to close, and the best to park
		slot  *Slot
		quiet time.Duration
	}
	answered := 0
	for s := range t.held {
		if !matches(s) {
			continue
		}
		quiet, sure := s.hold.tunnel.Quiet(now)
		if sure {
			answered++
		} else if quiet < min(unsureQuiet, t.wait/2) {
			continue
		}
		candidate := &best[0]
		if s.proxy.Managed {
			candidate = &best[1]
		}
		if quiet > candidate.quiet {
			candidate.slot, candidate.quiet = s, quiet
		}
	}
	switch {
	case best[1].quiet >= parkQuiet:
		return best[1].slot
	case best[0].quiet >= min(max(quietShare/time.Duration(max(answered, 1)), minQuiet), maxQuiet, t.wait/2):
		return best[0].slot
	}
	return nil
}
