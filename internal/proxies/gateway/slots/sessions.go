package slots

import (
	"cmp"
	"hash/fnv"
	"slices"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
)

// movedInOutage is the reason for a session's return from a proxy that the gateway chose without the API.
const movedInOutage = "api_unavailable"

// sessions caches which proxy the API has chosen for each session.
type sessions struct {
	bindings recent.Map[bindingKey, *binding]
	// moves holds the reasons of the session moves that no response has reported yet.
	moves recent.Map[bindingKey, string]
}

// bindingKey identifies the requests that share session slots. It includes the target host, because a session can
// move to another proxy for one host and keep its proxy for all other hosts.
type bindingKey struct {
	account                 *account
	selector, session, host string
}

// binding caches the API's choice of proxy for a bindingKey. For a rotating proxy, `exit` identifies the session's
// exit address. It increases each time the session moves to a new address.
type binding struct {
	key   bindingKey
	proxy *proxy
	exit  int
	// offline is true if the gateway chose the proxy during an outage.
	offline bool
}

// primary returns the key of the proxy that the session gets for a new host.
func (k bindingKey) primary() bindingKey { return bindingKey{account: k.account, session: k.session} }

// forMoves returns the key in sessions.moves.
func (k bindingKey) forMoves() bindingKey {
	return bindingKey{account: k.account, session: k.session, host: k.host}
}

// bind stores a binding. Like the API, it moves the whole session only if its first proxy serves no host any more.
func (c *sessions) bind(bound *binding) {
	c.bindings.Set(bound.key, bound)
	if primary, _ := c.bindings.Get(bound.key.primary()); primary == nil || !primary.proxy.Available || primary.offline && !bound.offline {
		c.bindings.Set(bound.key.primary(), &binding{key: bound.key.primary(), proxy: bound.proxy, offline: bound.offline})
	}
}

// confirm records that the API has granted a session the new slot s, and returns the session's binding.
func (c *sessions) confirm(key bindingKey, s *Slot) *binding {
	bound, _ := c.bindings.Get(key)
	if bound != nil && bound.offline && bound.proxy != s.proxy {
		c.moves.Set(key.forMoves(), movedInOutage)
	}
	if bound == nil || bound.proxy != s.proxy || bound.exit != s.Exit || bound.offline {
		bound = &binding{key: key, proxy: s.proxy, exit: s.Exit}
		c.bind(bound)
	}
	return bound
}

// describe sets the fields of w.use that concern its session.
func (c *sessions) describe(w *waiter, s *Slot) {
	key := w.bindingKey()
	if s.binding == nil || s.binding.key != key {
		if bound, _ := c.bindings.Get(key); bound != nil {
			w.use.Exit = bound.exit
		}
	} else if s.uses == 0 {
		w.use.Moved = s.SessionMoved
	}
	if reason, _ := c.moves.Get(key.forMoves()); reason != "" {
		w.use.Moved = cmp.Or(w.use.Moved, reason)
		c.moves.Set(key.forMoves(), "")
	}
}

// bindOffline gives w's session a proxy for its host: the one that it has, or else one of the candidates.
func (c *sessions) bindOffline(w *waiter, candidates []*proxy) {
	key := w.bindingKey()
	bound, _ := c.bindings.Get(key)
	if bound == nil {
		bound, _ = c.bindings.Get(key.primary())
	}
	switch {
	case bound != nil && w.allows(bound.proxy):
		if bound.key != key && w.Selection.matches(bound.proxy) {
			c.bind(&binding{key: key, proxy: bound.proxy, exit: bound.exit, offline: true})
		}
	case len(candidates) > 0:
		if bound != nil && bound.proxy.Available {
			c.moves.Set(key.forMoves(), client.MovedCooldown)
		} else if bound != nil {
			c.moves.Set(key.forMoves(), client.MovedUnhealthy)
		}
		c.bind(&binding{key: key, proxy: proxyForSession(w, candidates), offline: true})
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
