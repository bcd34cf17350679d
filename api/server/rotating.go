package server

import (
	"context"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/secrets"
)

// loginTimeout bounds a read from the Secret cache, which blocks until it has synced.
const loginTimeout = 30 * time.Second

// candidate converts p to the lease engine's view of a proxy. It adds Managed, Rotating and Placeholders to the
// result of candidateOf.
//
// Placeholders lists the variables in a rotating proxy's credentials. Lease requests can select by them: a proxy
// with the user name "bob-country-{country}" matches a request for any country. The list omits {session}, which
// is filled from the lease and not from the selector.
func (s *server) candidate(p *crawl.Proxy) lease.Candidate {
	c := candidateOf(p)
	c.Managed = p.Spec.Mode != crawl.ModeExternal
	if c.Rotating = p.Spec.Rotating; !c.Rotating {
		return c
	}
	ctx, cancel := context.WithTimeout(context.Background(), loginTimeout)
	defer cancel()
	// The error is ignored, because a proxy with unreadable credentials cannot be leased anyway. Fixing the
	// Secret changes the Proxy's status, which causes another call to this function.
	if login, err := secrets.ForProxy(ctx, s.Secrets, p); err == nil && login != nil {
		c.Placeholders = attributes.SelectablePlaceholders(login.Username, login.Password)
	}
	return c
}

// fillLogins replaces the placeholders in the logins of rotating proxies.
func (s *server) fillLogins(g granted, terms attributes.Terms) {
	for i, l := range g.Leases {
		// Read Rotating from the Proxy object. The lease journal does not store l.Proxy.Rotating, so that field is
		// unset in a lease that was restored from the journal.
		if p, c := s.fleet.Get(l.Proxy.UID), g.credentials[i]; p != nil && p.Spec.Rotating && c != nil {
			values := terms.Values(l.Proxy.Attributes, reservation.SessionID(l.ID, l.Client, l.Session, l.Exit), c.Username, c.Password)
			g.credentials[i] = &secrets.Credentials{Username: attributes.FillPlaceholders(c.Username, values), Password: attributes.FillPlaceholders(c.Password, values)}
		}
	}
}
