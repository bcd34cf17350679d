package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// acquire sends a random lease request and checks the response.
func (c *crawler) acquire(ctx context.Context) *violation {
	body, key := c.newRequest()
	q := acquireRequest(body, key)
	var r reply
	if key == "" {
		r = c.send(ctx, q)
	} else {
		r = c.retryWithKey(ctx, q)
	}
	return c.checkAcquire(body, key, r)
}

func acquireRequest(body acquireBody, key string) request {
	return request{method: http.MethodPost, path: "/v1/leases", body: body, key: key, wait: secondsOf(body.WaitSeconds)}
}

// retryWithKey is like retry, but also retries while the API responds with key_in_use. q must have an
// idempotency key, which makes the retries safe.
func (c *crawler) retryWithKey(ctx context.Context, q request) reply {
	r := c.retry(ctx, q)
	for r.refused("key_in_use") && sleep(ctx, 100*time.Millisecond) == nil { // an earlier attempt still waits for a proxy
		sent := r.sent
		r = c.retry(ctx, q)
		r.sent, r.earlierInDoubt = sent, true
	}
	return r
}

// newRequest draws a request and an optional idempotency key.
func (c *crawler) newRequest() (body acquireBody, key string) {
	body = acquireBody{Selector: map[string]string{attrPool: poolLoad}, TTLSeconds: c.ttl(), Target: c.target(), Priority: c.dice.Below(10)}
	if c.dice.Chance(40) {
		body.Target = ""
	}
	switch n := c.dice.Below(100); {
	case n < 30:
		body.Session = c.anySession()
	case n < 42:
		body.Exclusive = true
	case n < 56:
		body.Count = 2 + c.dice.Below(3)
		if c.dice.Chance(60) {
			body.AtLeast = 1 + c.dice.Below(body.Count)
		}
	default:
		body.Selector[attrRegion] = regions[c.dice.Below(len(regions))]
	}
	if c.dice.Chance(30) {
		body.WaitSeconds = 1 + c.dice.Below(3)
	}
	if c.dice.Chance(65) {
		c.number++
		key = fmt.Sprintf("key-%d", c.number)
	}
	return body, key
}

// ttl returns a random TTL in seconds: either short enough to expire during the benchmark, or long enough to
// survive a failover between API replicas.
func (c *crawler) ttl() int {
	if c.dice.Chance(25) {
		return 2 + c.dice.Below(5)
	}
	return 20 + c.dice.Below(20)
}

func (c *crawler) target() string { return targets[c.dice.Below(len(targets))] }

func (c *crawler) anySession() string {
	if len(c.sessions) < sessionSlots {
		c.number++
		return fmt.Sprintf("session-%d", c.number)
	}
	names := make([]string, 0, len(c.sessions))
	for name := range c.sessions {
		names = append(names, name)
	}
	slices.Sort(names)
	return names[c.dice.Below(len(names))]
}

// checkAcquire checks the response to a lease request and records its leases.
func (c *crawler) checkAcquire(body acquireBody, key string, r reply) *violation {
	switch {
	case r.is(http.StatusCreated):
		return c.checkGranted(body, key, r)
	case r.refused("lease_ended") && r.inDoubt(): // the leases of an unanswered attempt have expired
	case r.known() && r.status != http.StatusConflict:
		return violated(otherViolation, "lease request %+v returned %s", body, r)
	}
	if _, most := body.bounds(); r.inDoubt() {
		// An attempt got no definite response, so the API may have granted leases and moved the session.
		c.inDoubt = append(c.inDoubt, inDoubtRequest{most, r.sent + secondsOf(body.TTLSeconds) + outageSlack})
		delete(c.sessions, body.Session)
	}
	return nil
}

func (c *crawler) checkGranted(body acquireBody, key string, r reply) *violation {
	leases, err := r.leases(body)
	least, most := body.bounds()
	if err != nil || len(leases) < least || len(leases) > most {
		return violated(otherViolation, "lease request %+v returned %s", body, r)
	}
	used := usedKey{key: key, body: body}
	for _, l := range leases {
		g := &grant{
			span: r.span, id: l.LeaseID, client: c.name, pair: pair{l.Proxy.Name, body.Target}, exclusive: l.Exclusive, trial: l.Trial,
			until: r.sent + secondsOf(body.TTLSeconds), released: never,
		}
		used.ids = append(used.ids, g.id)
		c.held[g.id] = g
		c.ledger.addGrant(g)
		if v := c.checkSession(body, l, r); v != nil {
			return v
		}
	}
	c.count("granted", len(leases))
	if key != "" {
		c.keys = append(c.keys, used)
		c.keys = c.keys[max(0, len(c.keys)-maxKeys):]
	}
	return nil
}

// checkSession verifies that a session stays on its proxy. The exception is a cooldown of that proxy for one
// target: the session then moves to another proxy, but only for requests to that target.
func (c *crawler) checkSession(body acquireBody, l leaseResponse, r reply) *violation {
	if body.Session == "" {
		return nil
	}
	was, known := c.sessions[body.Session]
	if !known {
		c.sessions[body.Session] = l.Proxy.Name
		return nil
	}
	binding := sessionTarget{body.Session, body.Target}
	if was = cmp.Or(c.moved[binding], was); was == l.Proxy.Name {
		return nil
	}
	c.moved[binding] = l.Proxy.Name
	if l.SessionMoved == "cooldown" && c.ledger.hadCooldown(pair{was, body.Target}) {
		return nil // the only valid reason: these proxies are never unhealthy, draining or deleted
	}
	return violated(sessionLost, "%s of %s moved from %s to %s with reason %q: %s", body.Session, c.name, was, l.Proxy.Name, l.SessionMoved, r)
}

// repeat resends an earlier request with its idempotency key, and expects the same leases unless one has ended.
func (c *crawler) repeat(ctx context.Context) *violation {
	if len(c.keys) == 0 {
		return nil
	}
	k := c.keys[c.dice.Below(len(c.keys))]
	r := c.retry(ctx, acquireRequest(k.body, k.key))
	if !r.known() {
		return nil
	}
	leases, err := r.leases(k.body)
	var ids []string
	for _, l := range leases {
		ids = append(ids, l.LeaseID)
	}

	mayHaveEnded := slices.ContainsFunc(k.ids, func(id string) bool { return c.held[id] == nil || r.got >= c.held[id].until })

	switch {
	case r.refused("lease_ended") && mayHaveEnded:
		return nil
	case err != nil || !r.is(http.StatusCreated):
		return violated(otherViolation, "%s of %s was granted %v, but its replay returned %s", k.key, c.name, k.ids, r)
	case !slices.Equal(ids, k.ids):
		return violated(grantedTwice, "%s of %s was granted %v, but its replay returned %v: %s", k.key, c.name, k.ids, ids, r)
	case !r.replayed:
		return violated(otherViolation, "%s of %s was replayed without the Idempotency-Replayed header: %s", k.key, c.name, r)
	}
	c.count("repeated", 1)
	return nil
}
