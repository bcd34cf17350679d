package slots

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// While its link is down, the broker sends no orders or reports, and serves requests with the slots that it holds.
// The methods in this file require b.mu.

// refusal converts the error of an API call to a Refusal. If err is not already one, the link is down.
func (b *Broker) refusal(err error) *Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r
	}
	if !b.link.down && !b.stopping {
		b.options.Log.Warn("the lease API is unavailable; continuing with the current leases", "error", err, "grace", b.options.Grace)
	}
	b.link.down = true
	return errUnavailable
}

// prepareOffline adapts w to what the broker holds, and fails it if waiting cannot help.
func (b *Broker) prepareOffline(w *waiter, now time.Time) {
	if r := b.fleet.reachedByteLimit(w); r != nil {
		b.deliver(w, nil, r)
		return
	}
	held := w.heldProxies()
	if len(held) == 0 && (w.Hurry || len(w.Exclude) > 0 || w.only != "") {
		b.deliver(w, nil, ErrNoOther)
		return
	}
	preferred := slices.DeleteFunc(slices.Clone(held), func(p *proxy) bool { return b.fleet.avoids(p, w.Host, now) })
	if len(preferred) > 0 {
		held = preferred
	}
	if w.Session != "" {
		b.sessions.bindOffline(w, held)
	}
	w.lastResort = len(preferred) == 0 || w.Session != ""
}

// heldProxies returns the proxies for w on which its account has a slot.
func (w *waiter) heldProxies() (held []*proxy) {
	for s := range w.account.slots {
		p := s.proxy
		if !s.retired && w.allows(p) && p.Cooldowns[w.Host] == "" && w.Selection.matches(p) && !slices.Contains(held, p) {
			held = append(held, p)
		}
	}
	return held
}

// offlineRefusal names what kept w from being served without the API.
func (b *Broker) offlineRefusal(w *waiter, now time.Time) *Refusal {
	refusal := *errUnavailable
	ring := b.fleet.ring(w.Selection)
	g := b.gateOf(w.Host, now)
	cooling := func(p *proxy) bool { return p.Cooldowns[w.Host] != "" }
	switch {
	case b.options.Grace > 0 && b.share.Expired(now):
		refusal.Message += ", and --gateway-grace has passed"
	case len(w.heldProxies()) == 0 && slices.ContainsFunc(ring, cooling) && !slices.ContainsFunc(ring, w.allows):
		return &Refusal{
			Status: http.StatusServiceUnavailable, Code: codeNoMatch, Cause: reservation.CauseCooldown,
			Message: "no proxy is available: all that match are cooling down or unhealthy",
		}
	case w.exceeded != "":
		refusal.Code = codeBudget
		refusal.Message = "target " + w.Host + " is at this gateway's share of its " + w.exceeded + " limit while the lease API is unavailable"
	case g.limited && !g.balance.Usable:
		refusal.Message += ", and this gateway has no share of the limits of target " + w.Host
	default:
		refusal.Message += ", and this gateway has no free lease for the request"
	}
	return b.api.explain(refusal)
}
