package server

import (
	"context"
	"net/http"
	"sync"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/lease"
)

// errRevoked is the response to a request whose token was removed or limited while it waited for a lease.
var errRevoked = httpapi.NewError(http.StatusUnauthorized, "unauthorized", "the token was removed or no longer has access to this proxy")

// revocation records the version of the tokens file that was last applied to a lease engine.
type revocation struct {
	mu     sync.Mutex
	engine *lease.Engine
	tokens *tokenstore.Set
	// listed omits the stored tokens, whose changes the routes record.
	listed *tokenstore.Set
	// people holds the namespaces that were last applied to each person's leases, by client name.
	people map[string]access.Namespaces
}

// RevokeLeases ends the leases of removed tokens until ctx is canceled. Every lease request does that too, so this
// loop matters while none arrives, as when the other clients are all waiting for a proxy.
func (a *API) RevokeLeases(ctx context.Context) {
	wait.UntilWithContext(ctx, a.server.revokeIfLeading, fileutil.ReloadInterval)
}

// revokeIfLeading does nothing without an engine. The leader or the next engine then ends the leases.
func (s *server) revokeIfLeading(ctx context.Context) {
	if e, err := s.Elector.Engine(); err == nil {
		s.revoke(ctx, e)
	}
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

	view := s.Tokens.View()
	set := view.Value

	applied := done.engine == e && done.tokens == set
	if applied || view.Incomplete || s.Clock.Now().Before(view.Base.Settled) {
		return
	}

	if s.endLeases(ctx, e, func(client, proxy string) bool { return s.Tokens.MayHold(set, client, proxy) }) {
		// A new leader cannot tell which changes the previous one has recorded.
		if done.engine == e {
			s.Tokens.RecordChanges(done.listed, view.Base, s.record)
		}

		done.listed = view.Base
		done.engine = e
		done.tokens = set
		done.people = map[string]access.Namespaces{}
	}
}

// revokeOfPerson ends a person's leases and sessions outside their namespaces. A person's groups are known only
// from their requests, so this happens at their first request after a change.
func (s *server) revokeOfPerson(ctx context.Context, e *lease.Engine, who *httpapi.Caller) {
	if !who.Person || !who.Has(access.ScopeCrawler) {
		return
	}
	done := &s.revocation
	namespaces := who.Namespaces(access.ScopeCrawler)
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

	set := s.Tokens.Current()
	for _, l := range leases {
		if !s.Tokens.MayHold(set, l.Client, l.Proxy.Key) {
			return errRevoked
		}
	}
	return nil
}
