package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/team"
)

// Scope is a set of permissions granted to a token.
type Scope string

// The scopes that a token can have.
const (
	// ScopeCrawler allows viewing proxies and metrics, viewing and changing the token's own leases, and calling
	// the gateway routes.
	ScopeCrawler Scope = "crawler"
	// ScopeOperator allows every request.
	ScopeOperator Scope = "operator"
	// ScopeRead allows viewing everything, but no changes.
	ScopeRead Scope = "read"
)

var scopes = []Scope{ScopeCrawler, ScopeOperator, ScopeRead}

// caller is the authenticated identity behind a request.
type caller struct {
	// name is shown in messages, approvals and commits.
	name string
	// client owns the caller's leases, sessions and quota. For a token it is the name; see personPrefix.
	client string
	scopes []Scope
	// limits holds the namespaces to which a scope is limited. A scope without an entry applies to all.
	limits map[Scope]team.Namespaces
	quota  lease.Quota
	// person is true for a user who signed in through single sign-on, and false for an API token.
	person bool
	// formerClient is the name under which earlier versions stored a person's leases, or "".
	formerClient string
}

// crawlerPaths are the URL path prefixes under which a token with the crawler scope may make changes.
var crawlerPaths = []string{leasesPath, "/v1/sessions/", "/v1/gateway/"}

// subject names the caller in an error message.
func (c *caller) subject() string {
	if c.person {
		return c.name
	}
	return "token " + c.name
}

func (c *caller) has(s Scope) bool { return slices.Contains(c.scopes, s) }

// namespaces returns where c has a scope. An operator has every scope everywhere.
func (c *caller) namespaces(s Scope) team.Namespaces {
	switch {
	case c.has(ScopeOperator):
		return nil
	case c.has(s):
		return c.limits[s]
	}
	return team.Namespaces{}
}

// visible returns the namespaces whose proxies c may view.
func (c *caller) visible() team.Namespaces {
	return c.namespaces(ScopeCrawler).Union(c.namespaces(ScopeRead))
}

// owns reports whether the leases of client are c's own.
func (c *caller) owns(client string) bool {
	return client == c.client || client != "" && client == c.formerClient
}

// canModify reports whether c may release, renew and report on the leases of client.
func (c *caller) canModify(client string) bool {
	return c.has(ScopeOperator) || c.has(ScopeCrawler) && c.owns(client)
}

// readerOnly returns a 403 error unless the caller has the read or operator scope. The handler must still limit its
// response to caller.namespaces(ScopeRead).
func readerOnly(r *http.Request, what string) error {
	if who := callerOf(r); !who.has(ScopeOperator) && !who.has(ScopeRead) {
		return &httpError{http.StatusForbidden, "forbidden", who.subject() + " may not " + what + ": requires scope read or operator"}
	}
	return nil
}

// allNamespacesOnly returns a 403 error unless `allowed`, the caller's namespaces for an action, are all. It guards
// data that belongs to no namespace.
func allNamespacesOnly(r *http.Request, allowed team.Namespaces, what string) error {
	if allowed != nil {
		return &httpError{http.StatusForbidden, "forbidden", callerOf(r).subject() + " may not " + what + ": it is limited to the namespaces " + strings.Join(allowed, ", ")}
	}
	return nil
}

// operatorOnly returns a 403 error unless the caller has the operator scope.
func operatorOnly(r *http.Request, what string) error {
	if who := callerOf(r); !who.has(ScopeOperator) {
		return &httpError{http.StatusForbidden, "forbidden", who.subject() + " may not " + what + ": requires scope operator"}
	}
	return nil
}

// authenticate requires a valid token. Methods other than GET and HEAD also require the crawler or operator
// scope. Handlers make any further checks. If authentication is disabled, every caller is an operator.
func (s *server) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := callerOf(r)
		if s.Tokens == nil {
			*who = caller{name: "anonymous", client: "anonymous", scopes: []Scope{ScopeOperator}}
			next.ServeHTTP(w, r)
			return
		}
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		found, ok := s.Tokens.find(strings.TrimSpace(token))
		if !strings.EqualFold(scheme, "Bearer") || !ok {
			s.unauthorized(w, r)
			return
		}
		*who = found
		if r.Method != http.MethodGet && r.Method != http.MethodHead && !who.has(ScopeOperator) && !who.has(ScopeCrawler) {
			respondError(w, r, http.StatusForbidden, "forbidden", who.subject()+" is read-only: requires scope "+writingScopes(r))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// writingScopes names the scopes that may write at the request's path.
func writingScopes(r *http.Request) string {
	if slices.ContainsFunc(crawlerPaths, func(prefix string) bool { return strings.HasPrefix(r.URL.Path, prefix) }) {
		return "crawler or operator"
	}
	return "operator"
}

// unauthorized responds with 401, or 429 after repeated failures from one address. Valid tokens
// are never throttled.
func (s *server) unauthorized(w http.ResponseWriter, r *http.Request) {
	if wait := s.authFailures.record(r.RemoteAddr); wait > 0 {
		respond(w, r, http.StatusTooManyRequests, problem{
			"too_many_failures", fmt.Sprintf("more than %d failed authentications per minute; check the token and retry later", failuresPerMinute),
			requestID(r.Context()), retryAfter(w, wait),
		})
		return
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="fairlead"`)
	respondError(w, r, http.StatusUnauthorized, "unauthorized", "missing or invalid token; send Authorization: Bearer <token>")
}
