package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Acquire leases matching proxies in the order of req.Strategy. If too few are free, it waits up to req.Wait and
// then returns a *NoMatchError. It returns a *QuotaError if the client has reached one of its limits, and a
// *BudgetError if the target's limits allow no grant within req.Wait. If ctx is canceled, the request's grant
// is undone, unless another request with the same idempotency key received that grant too.
func (e *Engine) Acquire(ctx context.Context, req Request) (Grant, error) {
	if err := ctx.Err(); err != nil {
		return Grant{}, fmt.Errorf("acquire a lease: %w", err)
	}
	req.Selector = withConceal(withOnly(withSchemes(req.Selector, req.Schemes), req.Only), req.Conceal)

	now, err := e.lock()
	if err != nil {
		return Grant{}, err
	}
	w := newWaiter(&req, now)
	if req.EarlyTrial {
		e.tryEarlyTrial(w, now)
	}

	if !w.done {
		e.tryOrEnqueue(w, now)
	}
	switch {
	case w.done:
	case w.queue == nil:
		e.refuse(w, e.refusalFor(w, now))
	default:
		e.await(ctx, w)
	}
	if err := e.unlockAndAwait(w.barrier); err != nil && !errors.Is(w.err, ErrStopped) {
		return Grant{}, err
	}
	if err := ctx.Err(); err != nil && w.err == nil {
		return Grant{}, e.undoCanceled(w, err)
	}
	return w.grant, w.err
}

// tryOrEnqueue grants the request at once if it can. Otherwise it queues the request, if waiting may help.
func (e *Engine) tryOrEnqueue(w *waiter, now instant) {
	e.try(w, now)
	if !w.done && w.site != nil {
		w.site.demand(w.req.Client, now)
	}
	if !w.done && e.mayWait(w) && !e.waitIsTooShort(w, now) {
		e.enqueue(w, now)
	}
}

// await waits until w is granted or refused, and refuses w if ctx is done first. The caller must hold the lock,
// which is released during the wait.
func (e *Engine) await(ctx context.Context, w *waiter) {
	e.unlock()
	select {
	case <-w.ready:
	case <-ctx.Done():
	}
	e.mu.Lock()
	if !w.done {
		e.refuse(w, fmt.Errorf("wait for a proxy: %w", ctx.Err()))
	}
}

// try grants or refuses w if it can be decided now, and otherwise leaves w pending.
func (e *Engine) try(w *waiter, now instant) {
	req := w.req
	c := e.client(req.Client)
	w.client = c
	if req.Key != "" {
		g, err := e.replay(c, req)
		switch {
		case err != nil:
			e.refuse(w, err)
			return
		case g != nil:
			w.grant = *g
			e.finishWaiter(w)
			return
		}
	}
	remaining, err := c.remainingQuota(req.Quota, w.minCount)
	if err != nil {
		e.refuse(w, err)
		return
	}
	w.count = min(w.count, remaining)
	w.joinSite(e.siteFor(req))
	if w.site != nil {
		w.count = min(w.count, w.site.limits.maxBatch())
	}
	if w.count < w.minCount {
		e.refuse(w, &BudgetError{Target: req.Target, RetryAfter: budgetWindow, MaxBatch: w.count})
		return
	}
	w.class = e.class(req.Selector, false, "")
	switch {
	case req.Session != "":
		e.trySession(w, c, now)
	case w.count > 1:
		e.tryBatch(w, now)
	default:
		if p := e.pick(w); p != nil {
			e.grant(w, []*proxy{p}, now)
		}
	}
}

func (e *Engine) trySession(w *waiter, c *client, now instant) {
	p, moved := e.sessionProxy(w.req)
	w.bound, w.moved = p, moved
	switch {
	case p == nil && moved == "" && c.sessions >= maxSessions:
		e.refuse(w, &QuotaError{What: "sessions", Limit: maxSessions})
	case p == nil:
		if p = e.pick(w); p != nil {
			e.grant(w, []*proxy{p}, now)
		}
	case !p.matches(w.req.Selector):
		e.refuse(w, e.noMatchFor(w, now))
	case w.fits(p):
		e.grant(w, []*proxy{p}, now)
	}
}

// grant creates a lease for w on each of proxies, which must all have capacity, and wakes w.
func (e *Engine) grant(w *waiter, proxies []*proxy, now instant) {
	var records []*record
	w.grant.Leases = make([]Lease, len(proxies))
	for i, p := range proxies {
		r := e.createLease(p, w.req, now)
		if w.site != nil {
			w.site.spend(r, p, w, now)
		}
		w.moved = cmp.Or(e.bind(p, r), w.moved)

		w.grant.Leases[i] = r.lease(r.ttl, r.grantedAt.Add(r.ttl), r.reservation)
		if w.req.Key != "" {
			records = append(records, r)
		}
	}
	w.grant.Moved = w.moved
	w.grant.Waited = now - w.since
	e.storeKeyedGrant(w.req, records, w.moved)
	e.finishWaiter(w)
}

// refusalFor explains why w cannot be granted.
func (e *Engine) refusalFor(w *waiter, now instant) error {
	if err := e.limitError(w, now); err != nil {
		return err
	}
	return e.noMatchFor(w, now)
}

// noMatchFor explains why no proxy is available for w.
func (e *Engine) noMatchFor(w *waiter, now instant) *NoMatchError {
	if w.bound == nil {
		return e.noMatch(w, now)
	}
	noMatch := &NoMatchError{SessionProxy: w.bound.Key}
	if w.bound.matches(w.req.Selector) {
		noMatch.Considered, noMatch.AtCapacity, noMatch.RetryAfter = 1, 1, time.Second
	}
	return noMatch
}
