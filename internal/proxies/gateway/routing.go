package gateway

import (
	"context"
	"maps"
	"net/http"
	"path"
	"slices"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/reservation"
)

const poolOption = "pool"

var errBlocked = &slots.Refusal{Status: http.StatusForbidden, Code: "blocked", Message: "the targets file blocks the host"}

// routing holds the latest login that a connection derived for a target's pool.
type routing struct {
	// given is the client's own login, and routed is its equivalent in pool.
	given, routed *login
	pool          string
}

// applyTarget applies the settings block and pool of a host. It returns errBlocked, or replaces p.login until the next
// call of restoreLogin. It first verifies the token, so that a stranger learns nothing about the targets file.
func (p *peer) applyTarget(ctx context.Context, host string) error {
	if err := p.slots.Login(ctx, p.login.token); err != nil {
		return err
	}

	p.joinRun()

	p.rules = p.slots.Rules(host)
	rules := &p.rules
	switch {
	case rules.Block:
		p.options.Log.DebugContext(ctx, "blocked a request", "target", host)
		return errBlocked
	case rules.Pool == "":
		return nil
	case p.routing.given != p.login || p.routing.pool != rules.Pool:
		routed, err := p.login.inPool(rules.Pool)
		if err != nil {
			return err
		}
		p.routing = routing{given: p.login, routed: routed, pool: rules.Pool}
	}
	p.login = p.routing.routed
	return nil
}

// restoreLogin undoes applyTarget, because the connection's next request may be for another host.
func (p *peer) restoreLogin() {
	if p.login == p.routing.routed {
		p.login = p.routing.given
	}
}

// inPool returns the login to use for a target with the setting pool. The token is the same, so its namespaces, quota
// and byte limits still apply.
func (l *login) inPool(pool string) (*login, error) {
	routed, err := parseLogin(poolOption+"="+pool, l.token)
	if err != nil {
		return nil, err
	}
	terms := routed.selection.Terms
	own, targets := poolsOf(l.selection.Terms), poolsOf(terms)
	if slices.Equal(own, targets) && len(l.selection.Pools) == len(terms.Pools) {
		return l, nil
	}
	// In pool=residential,country=de the country narrows that pool, and a cheap pool may have no countries at all. So
	// the other options remain only if the login could have used one of the target's pools anyway.
	if len(own) == 0 || overlap(own, targets) {
		anyOf := withoutPool(l.selection.AnyOf)
		maps.Copy(anyOf, terms.AnyOf)
		terms.AnyOf, terms.NoneOf = anyOf, withoutPool(l.selection.NoneOf)
		routed.selection = slots.NewSelection(terms)
	}
	routed.intercept = l.intercept
	routed.plain = l.plain
	routed.timeout = l.timeout
	routed.session = reservation.SessionInPool(l.session, pool)
	return routed, nil
}

// poolsOf returns the pools that a user name's terms select, if any.
func poolsOf(t attributes.Terms) []string {
	if pool, ok := t.Exact[poolOption]; ok {
		return []string{pool}
	}
	return slices.Concat(t.Pools, t.AnyOf[poolOption])
}

// overlap reports whether two lists share a pool's name, with or without a namespace.
func overlap(a, b []string) bool {
	for _, x := range a {
		for _, y := range b {
			if path.Base(x) == path.Base(y) {
				return true
			}
		}
	}
	return false
}

func withoutPool(lists map[string][]string) map[string][]string {
	others := map[string][]string{}
	maps.Copy(others, lists)
	delete(others, poolOption)
	return others
}

// refuseBlocked responds to a request for a blocked host, and reports whether the connection can carry another.
// Unlike refuse, it counts no failure, because the operator asked for this outcome.
func (p *peer) refuseBlocked(host string) bool {
	p.crawl.update(func(s *RunSummary) { s.Refused[errBlocked.Code]++ })

	if p.request.Method == http.MethodConnect {
		p.unread = p.conn.Buffered()
	}
	body := "fairlead gateway: " + errBlocked.Message + " " + host + "\n"
	b := http1.AppendStatus(nil, errBlocked.Status, "Forbidden (blocked in the targets file)")
	b = http1.AppendField(b, headerError, errBlocked.Code)
	b = append(b, "Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"...)
	b = p.endHead(http1.AppendFraming(b, int64(len(body))), p.closing())
	if p.request.Method != http.MethodHead {
		b = append(b, body...)
	}
	_, err := p.conn.Write(b)
	return err == nil
}
