package slots

import (
	"errors"
	"hash/fnv"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/reservation"
)

// The broker is down from a failed API call until a heartbeat succeeds. It then sends no orders or reports, and serves
// requests with the slots that it holds. The methods in this file require b.mu.

const (
	// stallAfter is how long a call may go unanswered before the broker stops giving up slots that it may be unable
	// to replace.
	stallAfter = 250 * time.Millisecond
	// movedInOutage is the reason for a session's return from a proxy that the gateway chose without the API.
	movedInOutage = "api_unavailable"
)

// refusal converts the error of an API call to a Refusal. If err is not already one, the broker is down.
func (b *Broker) refusal(err error) *Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r
	}
	if !b.down && !b.stopping {
		b.options.Log.Warn("the lease API is unavailable; continuing with the current leases", "error", err, "grace", b.options.Grace)
	}
	b.down = true
	return errUnavailable
}

// outage reports whether the API is, or may be about to turn out, unavailable.
func (b *Broker) outage(now time.Time) bool {
	return b.down || !b.unansweredSince.IsZero() && now.Sub(b.unansweredSince) > stallAfter
}

// expectResponse records a call that the API answers promptly.
func (b *Broker) expectResponse(sent time.Time) {
	if b.unansweredSince.IsZero() {
		b.unansweredSince = sent
	}
}

func (b *Broker) endOutage() {
	if b.down {
		b.options.Log.Info("the lease API is available again")
		b.down = false
		b.sendDeferredReports()
	}
}

// prepareOffline adapts w to what the broker holds, and fails it if waiting cannot help.
func (b *Broker) prepareOffline(w *waiter, now time.Time) {
	if r := b.reachedByteLimit(w); r != nil {
		b.deliver(w, nil, r)
		return
	}
	held := b.heldProxies(w)
	if len(held) == 0 && (w.Hurry || len(w.Exclude) > 0 || w.only != "") {
		b.deliver(w, nil, ErrNoOther)
		return
	}
	preferred := slices.DeleteFunc(slices.Clone(held), func(p *proxy) bool { return b.fleet.avoids(p, w.Host, now) })
	if len(preferred) > 0 {
		held = preferred
	}
	if w.Session != "" {
		b.bindOffline(w, held)
	}
	w.lastResort = len(preferred) == 0 || w.Session != ""
}

// heldProxies returns the proxies for w on which its account has a slot.
func (b *Broker) heldProxies(w *waiter) (held []*proxy) {
	for s := range w.account.slots {
		p := s.proxy
		if !s.retired && w.allows(p) && p.Cooldowns[w.Host] == "" && w.Selection.matches(p) && !slices.Contains(held, p) {
			held = append(held, p)
		}
	}
	return held
}

// bindOffline gives w's session a proxy for its host: the one that it has, or else one of the candidates.
func (b *Broker) bindOffline(w *waiter, candidates []*proxy) {
	key := w.bindingKey()
	bound, _ := b.bindings.Get(key)
	if bound == nil {
		bound, _ = b.bindings.Get(key.primary())
	}
	switch {
	case bound != nil && w.allows(bound.proxy):
		if bound.key != key && w.Selection.matches(bound.proxy) {
			b.bind(&binding{key: key, proxy: bound.proxy, exit: bound.exit, offline: true})
		}
	case len(candidates) > 0:
		if bound != nil && bound.proxy.Available {
			b.moves.Set(key.forMoves(), client.MovedCooldown)
		} else if bound != nil {
			b.moves.Set(key.forMoves(), client.MovedUnhealthy)
		}
		b.bind(&binding{key: key, proxy: proxyForSession(w, candidates), offline: true})
	}
}

// proxyForSession chooses from the first of w's pools that has a candidate. It uses rendezvous hashing, so that
// gateways with the same proxies make the same choice.
func proxyForSession(w *waiter, candidates []*proxy) *proxy {
	weight := func(p *proxy) int {
		h := fnv.New32a()
		_, _ = h.Write([]byte(p.UID + w.Session)) // never fails
		pool := slices.IndexFunc(w.Selection.pools, func(pool *Selection) bool { return pool.matches(p) })
		return int(h.Sum32()>>8) - pool<<24
	}
	return slices.MaxFunc(candidates, func(p, q *proxy) int { return weight(p) - weight(q) })
}

// offlineRefusal names what kept w from being served without the API.
func (b *Broker) offlineRefusal(w *waiter, now time.Time) *Refusal {
	refusal := *errUnavailable
	ring := b.fleet.ring(w.Selection)
	_, hasShare := b.termsFor(w.Host, now)
	cooling := func(p *proxy) bool { return p.Cooldowns[w.Host] != "" }
	switch {
	case b.options.Grace > 0 && now.After(b.share.until) && b.share.Share > 0:
		refusal.Message += ", and --gateway-grace has passed"
	case len(b.heldProxies(w)) == 0 && slices.ContainsFunc(ring, cooling) && !slices.ContainsFunc(ring, w.allows):
		return &Refusal{
			Status: http.StatusServiceUnavailable, Code: codeNoMatch, Cause: reservation.CauseCooldown,
			Message: "no proxy is available: all that match are cooling down or unhealthy",
		}
	case w.exceeded != "":
		refusal.Code = codeBudget
		refusal.Message = "target " + w.Host + " is at this gateway's share of its " + w.exceeded + " limit while the lease API is unavailable"
	case b.fleet.limited(w.Host) && !hasShare:
		refusal.Message += ", and this gateway has no share of the limits of target " + w.Host
	default:
		refusal.Message += ", and this gateway has no free lease for the request"
	}
	return &refusal
}
