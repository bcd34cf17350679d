package main

import (
	"context"
	"maps"
	"net/http"
	"slices"
)

// audit verifies that the API lists and renews every lease that the crawler holds, except those that may have
// expired. It also verifies that the crawler's sessions kept their proxies.
func (c *crawler) audit(ctx context.Context) *violation {
	r := c.retry(ctx, request{method: http.MethodGet, path: "/v1/leases"})
	if ctx.Err() != nil {
		return nil
	}
	if v := c.checkList(ctx, r); v != nil {
		return v
	}
	for _, id := range slices.Sorted(maps.Keys(c.held)) {
		g := c.held[id]
		if v := c.checkRenewal(g, c.retry(ctx, c.renewal(g))); v != nil && ctx.Err() == nil {
			return v
		}
		c.count("audited leases", 1)
	}
	return c.auditSessions(ctx)
}

// checkList compares the API's list of the crawler's leases with its own records.
func (c *crawler) checkList(ctx context.Context, r reply) *violation {
	var all listResponse
	if err := r.decode(&all); err != nil || !r.is(http.StatusOK) {
		return violated(otherViolation, "listing leases returned %s", r)
	}
	listed := map[string]string{}
	for _, l := range all.Leases {
		listed[l.LeaseID] = l.Proxy.Name
	}
	for _, id := range slices.Sorted(maps.Keys(c.held)) {
		g := c.held[id]
		switch proxy, ok := listed[id]; {
		case !ok && r.got < g.until:
			return violated(leaseLost, "the lease is not listed: %s\n  %s", g, r)
		case ok && proxy != g.pair.proxy:
			return violated(leaseLost, "the lease moved to %s: %s\n  %s", proxy, g, r)
		}
	}
	for id := range listed {
		if v := c.checkUnknownLease(ctx, id, r); v != nil {
			return v
		}
	}
	return nil
}

// checkUnknownLease checks a lease that the API lists, unless the crawler holds it. There are two violations:
//   - The API acknowledged the lease's release before the list was requested.
//   - The crawler never held the lease, and no unanswered request (c.inDoubt) can explain it.
//
// If an unanswered request explains the lease, the crawler releases it.
func (c *crawler) checkUnknownLease(ctx context.Context, id string, r reply) *violation {
	if c.held[id] != nil {
		return nil
	}
	if at, gone := c.released[id]; gone {
		if at < r.sent {
			return violated(otherViolation, "lease %s of %s is listed after its release was acknowledged at %s: %s", id, c.name, seconds(at), r)
		}
		return nil
	}
	i := slices.IndexFunc(c.inDoubt, func(l inDoubtRequest) bool { return l.leases > 0 })
	if i < 0 {
		return violated(grantedTwice, "%s has unknown lease %s, although all its requests were answered: %s", c.name, id, r)
	}
	c.inDoubt[i].leases--
	c.drop(id, never)
	c.send(ctx, request{method: http.MethodDelete, path: "/v1/leases/" + id}) // if this fails, the lease expires
	return nil
}

// auditSessions verifies that each session gets the same proxy as before when it acquires another lease.
func (c *crawler) auditSessions(ctx context.Context) *violation {
	for _, name := range slices.Sorted(maps.Keys(c.sessions)) {
		body := acquireBody{Selector: map[string]string{attrPool: poolLoad}, TTLSeconds: c.ttl(), Session: name}
		if v := c.checkAcquire(body, "", c.send(ctx, acquireRequest(body, ""))); v != nil && ctx.Err() == nil {
			return v
		}
		c.count("audited sessions", 1)
	}
	return nil
}
