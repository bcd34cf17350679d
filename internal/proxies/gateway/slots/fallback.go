package slots

import (
	"slices"
	"time"
)

// triedBeforeFallback is the number of failed attempts after which a request moves on to its next pool. A large pool
// would otherwise use up all attempts, and nothing would show that its proxies are to blame.
const triedBeforeFallback = 2

// CanFallBack reports whether r has a usable pool after that of the slot s.
func (b *Broker) CanFallBack(r Request, s *Slot) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	i := slices.IndexFunc(r.Selection.pools, func(pool *Selection) bool { return pool.matches(s.proxy) })

	return i >= 0 && b.fleet.hasProxyFrom(s.account, r, i+1)
}

// The methods below require b.mu.

// remainingPools returns the selection for an attempt of r, which has an ordered list of pools.
func (f *fleet) remainingPools(a *account, r Request) *Selection {
	terms := r.Selection.Terms
	if len(r.Exclude) < triedBeforeFallback {
		return r.Selection
	}

	skipped := 0
	for i, pool := range r.Selection.pools {
		if slices.ContainsFunc(f.ring(a.confine(pool)), func(p *proxy) bool { return slices.Contains(r.Exclude, p.UID) }) {
			skipped = i + 1
		}
	}
	for skipped > 0 && !f.hasProxyFrom(a, r, skipped) {
		skipped--
	}
	terms.Pools = terms.Pools[skipped:]
	return NewSelection(terms)
}

// hasProxyFrom reports whether any of r's pools, starting at an index, has a proxy for it.
func (f *fleet) hasProxyFrom(a *account, r Request, index int) bool {
	w := &waiter{Request: r}
	return slices.ContainsFunc(r.Selection.pools[index:], func(pool *Selection) bool {
		return slices.ContainsFunc(f.ring(a.confine(pool)), w.allows)
	})
}

// choosePool sets w.pool to the first of w's ordered pools that has a proxy for the host. A pool that is merely busy
// is skipped only after half of the wait, because the next one usually costs more. A session follows its proxy into
// any of the pools.
func (b *Broker) choosePool(w *waiter, now time.Time) {
	w.pool, w.skipBusy = w.Selection, len(w.Selection.pools)
	if len(w.Selection.pools) == 0 || w.only != "" {
		return
	}
	overflow := w.Saturated+w.waited(now) > b.options.Wait/2
	serves := func(p *proxy) bool {
		atOnce := p.canTakeRequest(w.Host, now) && (len(p.idle) > 0 || !b.link.down)
		return b.fleet.suits(w, p, now) && (!b.link.down || p.slotOf(w.account, nil)) && (!overflow || atOnce)
	}
	for i, pool := range w.Selection.pools {
		pool = w.account.confine(pool)
		if !slices.ContainsFunc(b.fleet.ring(pool), serves) {
			continue
		}
		if !overflow {
			w.skipBusy = i
		}
		if w.Session == "" {
			w.pool = pool
		}
		return
	}
}
