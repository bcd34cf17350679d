package server

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/lease"
)

// recheckPools is how long a request waits for one pool before it checks its pools again, in order.
const recheckPools = time.Second

// poolOrder is a request's ordered list of pools. It is empty for a request without one.
type poolOrder struct {
	selectors []attributes.Selector
	// skipBusy is the number of leading pools that the request does not wait for if they are at capacity.
	skipBusy int
	// skipAllAfter is the waiting time after which that applies to every pool.
	skipAllAfter time.Duration
}

func orderOfPools(terms attributes.Terms, namespaces access.Namespaces, skipBusy int, skipAllAfter time.Duration) poolOrder {
	o := poolOrder{skipBusy: skipBusy, skipAllAfter: skipAllAfter}
	for _, pool := range terms.ByPool() {
		o.selectors = append(o.selectors, attributes.Confine(pool.Selector(), namespaces))
	}
	return o
}

// acquireInOrder acquires leases from the first pool that has a proxy for the target. req.Selector must match all
// of the pools.
func (s *server) acquireInOrder(ctx context.Context, e *lease.Engine, req lease.Request, pools poolOrder) (granted, error) {
	if len(pools.selectors) == 0 {
		return s.acquireWithCredentials(ctx, e, req)
	}
	start, turn := s.Clock.Now(), time.Duration(0)
	for {
		waited := s.Clock.Since(start)
		attempt := req
		attempt.Wait, attempt.Waited = 0, req.Waited+waited
		g, awaited, err := s.tryPools(ctx, e, attempt, pools, waited)
		if awaited == nil {
			return g, err
		}
		left := max(0, req.Wait-s.Clock.Since(start))
		attempt.Selector, attempt.Wait = awaited, min(left, turn+recheckPools)
		g, err = s.acquireWithCredentials(ctx, e, attempt)
		if attempt.Wait == left || !noProxyNow(err) {
			return g, err
		}
		// The engine does not queue a request whose turn comes after its wait.
		if limit, ok := errors.AsType[*lease.BudgetError](err); ok {
			turn = limit.RetryAfter
		}
	}
}

// tryPools tries each pool without waiting. If none decides the request, it returns the selector to wait for.
func (s *server) tryPools(ctx context.Context, e *lease.Engine, req lease.Request, pools poolOrder, waited time.Duration) (granted, attributes.Selector, error) {
	all := req.Selector
	for i, pool := range pools.selectors {
		req.Selector = pool
		g, err := s.acquireWithCredentials(ctx, e, req)
		none, _ := errors.AsType[*lease.NoMatchError](err)
		limit, _ := errors.AsType[*lease.BudgetError](err)

		// A pool at its learned rate, or in a short pause, is merely busy. The next pool may cost more.
		atRate := limit != nil && limit.Pool != "" && (!limit.Paused || waited+max(limit.RetryAfter, limit.Asked) <= pools.skipAllAfter)
		atCapacity := none != nil && none.AtCapacity > 0
		busy := atRate || atCapacity

		switch {
		case !noProxyNow(err):
			return g, nil, err
		case limit != nil && limit.Limit != "" && limit.Pool == "": // the next pool is subject to the same limit
			return g, pool, err
		case busy && i >= pools.skipBusy && waited < pools.skipAllAfter:
			return g, pool, err
		}
	}
	return granted{}, all, nil
}

// noProxyNow reports whether another pool, or a later attempt, could succeed after err.
func noProxyNow(err error) bool {
	_, none := errors.AsType[*lease.NoMatchError](err)
	_, limited := errors.AsType[*lease.BudgetError](err)
	return none || limited
}
