package main

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// crawler is a client that uses leases and verifies that the API retains what it acknowledged. It sends one
// request at a time, so it knows its own leases and sessions.
type crawler struct {
	*caller
	*phase

	name string
	dice *harness.Dice

	held map[string]*grant
	// sessions maps a session's name to its proxy. The entry is deleted if a lease request for the session gets
	// no definite response, because the API may have moved the session to another proxy.
	sessions map[string]string
	// moved overrides the sessions map for a single target. The API moves a session to another proxy for a target
	// when the session's proxy is cooling down for that target.
	moved map[sessionTarget]string
	keys  []usedKey
	// inDoubt holds the unanswered requests that may have been granted.
	inDoubt []inDoubtRequest
	// released maps each lease that is no longer held to the time at which its release was acknowledged. If
	// there was no acknowledgment, the value is `never`.
	released map[string]time.Duration
	// audits receives audit requests, each as a WaitGroup. The crawler calls Done on it after a successful audit.
	audits chan *sync.WaitGroup
	// number is a counter for generating unique names.
	number int
}

// usedKey is an Idempotency-Key, its request and the leases that it returned.
type usedKey struct {
	key  string
	body acquireBody
	ids  []string
}

// inDoubtRequest is a lease request that got no response. It may have been granted up to `leases` leases.
type inDoubtRequest struct {
	leases int
	// until is when those leases have certainly expired.
	until time.Duration
}

type sessionTarget struct{ session, target string }

const (
	// maxHeld is the number of leases above which a crawler only releases.
	maxHeld = 2
	// maxKeys is the number of idempotency keys remembered for replay.
	maxKeys = 20
	// sessionSlots is the number of sessions per crawler.
	sessionSlots = 3
	// outageSlack is how much longer a lease may last than its client expects. While no replica is serving, a
	// lease's TTL does not count down.
	outageSlack = 45 * time.Second
)

func (p *phase) newCrawler(i int) *crawler {
	name := crawlerName(i)
	return &crawler{
		caller: p.newCaller(name), phase: p, name: name, dice: harness.NewDice(p.seed, p.name, name),
		held: map[string]*grant{}, sessions: map[string]string{}, released: map[string]time.Duration{}, audits: make(chan *sync.WaitGroup, 1),
		moved: map[sessionTarget]string{},
	}
}

// work performs random operations and requested audits until ctx is done.
func (c *crawler) work(ctx context.Context) *violation {
	for n := 0; ; n++ {
		select {
		case done := <-c.audits:
			if v := c.audit(ctx); v != nil {
				return v
			}
			done.Done()
		default:
		}
		if sleep(ctx, c.dice.Between(2*time.Millisecond, 50*time.Millisecond)) != nil {
			return nil
		}
		c.dropExpired()
		if v := c.act(ctx); v != nil && ctx.Err() == nil {
			return v
		}
	}
}

var actions = []struct {
	weight int
	do     func(*crawler, context.Context) *violation
}{
	{45, (*crawler).acquire}, {6, (*crawler).repeat}, {12, (*crawler).renewOne}, {30, (*crawler).releaseOne}, {7, (*crawler).reportOne},
}

func (c *crawler) act(ctx context.Context) *violation {
	if len(c.held) > maxHeld {
		return c.releaseOne(ctx)
	}
	return actions[c.dice.Side(len(actions), func(i int) int { return actions[i].weight })].do(c, ctx)
}

// dropExpired forgets the held leases that may have expired, and the in-doubt requests whose leases have
// certainly expired.
func (c *crawler) dropExpired() {
	now := c.now()
	for id, g := range c.held {
		if g.until <= now {
			c.drop(id, never)
		}
	}
	c.inDoubt = slices.DeleteFunc(c.inDoubt, func(l inDoubtRequest) bool { return l.until <= now })
}

// drop stops tracking a lease as held. Pass the time at which the API acknowledged the lease's release, or `never`
// if it has not.
func (c *crawler) drop(id string, acknowledged time.Duration) {
	delete(c.held, id)
	c.released[id] = acknowledged
}

// anyHeld returns a random held lease, or nil.
func (c *crawler) anyHeld() *grant {
	if len(c.held) == 0 {
		return nil
	}
	ids := slices.Sorted(maps.Keys(c.held))
	return c.held[ids[c.dice.Below(len(ids))]]
}

func (c *crawler) renewOne(ctx context.Context) *violation {
	g := c.anyHeld()
	if g == nil {
		return nil
	}
	return c.checkRenewal(g, c.send(ctx, c.renewal(g)))
}

// renewal returns a renewal request, with either the lease's current TTL or a new one.
func (c *crawler) renewal(g *grant) request {
	var body renewBody
	if c.dice.Chance(50) {
		body.TTLSeconds = c.ttl()
	}
	return request{method: http.MethodPost, path: "/v1/leases/" + g.id + "/renew", body: body}
}

// checkRenewal checks the response to a renewal.
func (c *crawler) checkRenewal(g *grant, r reply) *violation {
	switch {
	case r.is(http.StatusOK):
		var renewed leaseResponse
		if err := r.decode(&renewed); err != nil || renewed.LeaseID != g.id {
			return violated(otherViolation, "renewing %s returned %s", g, r)
		}
		c.ledger.extend(g, r.sent+secondsOf(renewed.TTLSeconds))
		return nil
	case !r.known():
		return nil
	}
	return c.dropLost(g, "the lease cannot be renewed", r)
}

// dropLost drops a lease that the API no longer has. It returns a violation unless the lease may have expired
// by the crawler's clock.
func (c *crawler) dropLost(g *grant, how string, r reply) *violation {
	c.drop(g.id, never)
	if r.got >= g.until {
		return nil
	}
	return violated(leaseLost, "%s: %s\n  %s", how, g, r)
}

func (c *crawler) releaseOne(ctx context.Context) *violation {
	g := c.anyHeld()
	if g == nil {
		return nil
	}
	return c.release(ctx, g)
}

func (c *crawler) release(ctx context.Context, g *grant) *violation {
	c.drop(g.id, never)
	c.ledger.release(g)
	r := c.send(ctx, request{method: http.MethodDelete, path: "/v1/leases/" + g.id})
	switch {
	case r.is(http.StatusNoContent):
		c.drop(g.id, r.got)
	case r.known():
		return violated(otherViolation, "releasing %s returned %s", g, r)
	}
	return nil
}

// reports lists the lease reports that a crawler may send, each with the minimum cooldown that it starts.
var reports = []struct {
	weight   int
	body     reportBody
	duration time.Duration
}{
	{60, reportBody{Result: "ok"}, 0},
	{8, reportBody{Result: "rate_limited", RetryAfterSeconds: 1}, time.Second},
	{8, reportBody{Result: "rate_limited", RetryAfterSeconds: 4}, 4 * time.Second},
	{2, reportBody{Result: "rate_limited"}, 30 * time.Second},
	{12, reportBody{Result: "banned"}, firstBan * 8 / 10}, // jitter may shorten a ban's cooldown by 20%
}

// firstBan is the cooldown after a first ban, which the run sets with the API's --cooldown flag.
const firstBan = 5 * time.Second

func (c *crawler) reportOne(ctx context.Context) *violation {
	g := c.anyHeld()
	if g == nil {
		return nil
	}
	kind := reports[c.dice.Side(len(reports), func(i int) int { return reports[i].weight })]
	body, key := kind.body, g.pair
	if c.dice.Chance(20) {
		body.Target = c.target()
		key.target = body.Target
	}
	entry := &span{}
	switch {
	case body.Result != "ok":
		entry = &c.ledger.addCooldown(cooldown{pair: key, duration: kind.duration, ban: body.Result == "banned", leased: g.sent}).span
	case g.trial:
		entry = &c.ledger.addClearance(key).span
	}
	r := c.send(ctx, request{method: http.MethodPost, path: "/v1/leases/" + g.id + "/report", body: body})
	switch {
	case r.is(http.StatusNoContent):
		c.ledger.answered(entry, r)
		return nil
	case r.refused("unknown_lease"):
		return c.dropLost(g, "a report on the lease was rejected", r)
	case r.known() && !r.refused("too_many_targets"):
		return violated(otherViolation, "reporting on %s returned %s", g, r)
	}
	return nil
}
