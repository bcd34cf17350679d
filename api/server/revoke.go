package server

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/lease"
)

// blankGrace is how long the tokens file must stay blank before leases are revoked. A file that is rewritten in
// place is blank for a moment. Its tokens are refused meanwhile, but their leases must survive.
const blankGrace = 10 * time.Second

// errRevoked is the response to a request whose token was removed or limited while it waited for a lease.
var errRevoked = httpapi.NewError(http.StatusUnauthorized, "unauthorized", "the token was removed or no longer has access to this proxy")

// revocation records the version of the tokens file that was last applied to a lease engine.
type revocation struct {
	mu     sync.Mutex
	engine *lease.Engine
	tokens *tokenSet
	// listed omits the stored tokens, whose changes the routes record.
	listed *tokenSet
	// people holds the namespaces that were last applied to each person's leases, by client name.
	people map[string]access.Namespaces
}

// RevokeLeases ends the leases of removed tokens until ctx is canceled. Every lease request does that too, so this
// loop matters while none arrives, as when the other clients are all waiting for a proxy.
func (a *API) RevokeLeases(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if e, err := a.server.Elector.Engine(); err == nil {
			a.server.revoke(ctx, e)
		}
	}, fileutil.ReloadInterval)
}

// revoke ends the leases and sessions that the tokens file no longer allows. It does nothing unless the file or the
// engine changed. A new engine may hold the leases of tokens that were removed while the API was down.
func (s *server) revoke(ctx context.Context, e *lease.Engine) {
	if s.Tokens == nil {
		return
	}
	done := &s.revocation
	done.mu.Lock()
	defer done.mu.Unlock()

	view := s.Tokens.view()
	set := view.Value

	applied := done.engine == e && done.tokens == set
	if applied || view.Incomplete || s.Clock.Now().Before(view.Base.settled) {
		return
	}
	if s.endLeases(ctx, e, func(client, proxy string) bool { return s.Tokens.mayHold(set, client, proxy) }) {
		// A new leader cannot tell which changes the previous one has recorded.
		if done.engine == e {
			s.recordTokenChanges(done.listed, view.Base)
		}

		done.listed = view.Base
		done.engine, done.tokens, done.people = e, set, map[string]access.Namespaces{}
	}
}

// revokeOfPerson ends a person's leases and sessions outside their namespaces. A person's groups are known only
// from their requests, so this happens at their first request after a change.
func (s *server) revokeOfPerson(ctx context.Context, e *lease.Engine, who *httpapi.Caller) {
	if !who.Person || !who.Has(access.ScopeCrawler) {
		return
	}
	done, namespaces := &s.revocation, who.Namespaces(access.ScopeCrawler)
	done.mu.Lock()
	defer done.mu.Unlock()
	if done.people[who.Client].Equal(namespaces) {
		return
	}
	if s.endLeases(ctx, e, func(client, proxy string) bool { return !who.Owns(client) || namespaces.HasKey(proxy) }) && done.people != nil {
		done.people[who.Client] = namespaces
	}
}

// endLeases calls Engine.Revoke and logs the result. It returns false if the engine has stopped.
func (s *server) endLeases(ctx context.Context, e *lease.Engine, allowed func(client, proxy string) bool) bool {
	ended, err := e.Revoke(ctx, allowed)
	if err != nil {
		return false
	}
	for _, l := range ended {
		l.ExpiresAt = s.Clock.Now()
		s.logLeaseFrom("", "release", l, "revoked")
	}
	if len(ended) > 0 {
		s.Log.InfoContext(ctx, "ended the leases of clients that lost access", "leases", len(ended))
	}
	return true
}

// checkGrant returns errRevoked if the tokens file no longer allows a lease. The file may have changed while the
// request waited, or since the request whose result an Idempotency-Key replays.
func (s *server) checkGrant(leases []lease.Lease) error {
	if s.Tokens == nil {
		return nil
	}
	set := s.Tokens.current()
	for _, l := range leases {
		if !s.Tokens.mayHold(set, l.Client, l.Proxy.Key) {
			return errRevoked
		}
	}
	return nil
}

// mayHold reports whether a client may have a lease on the proxy with the key namespace/name.
func (t *Tokens) mayHold(set *tokenSet, client, proxy string) bool {
	if who := set.byName[client]; who != nil {
		return who.Namespaces(access.ScopeCrawler).HasKey(proxy)
	}
	if strings.HasPrefix(client, personPrefix) {
		return t.sessions != nil
	}
	return t.discovery != nil && client == t.discovery.Client || t.isFormerPerson(client)
}
