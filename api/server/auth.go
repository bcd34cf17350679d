package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
)

// crawlerPaths are the URL path prefixes under which a token with the crawler scope may make changes.
var crawlerPaths = []string{leasesPath, "/v1/sessions/", "/v1/gateway/"}

// authenticate requires a valid token. Methods other than GET and HEAD also require the crawler or operator
// scope. Handlers make any further checks. If authentication is disabled, every caller is an operator.
func (s *server) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := httpapi.CallerOf(r)
		if s.Tokens == nil {
			*who = httpapi.Caller{Name: "anonymous", Client: "anonymous", Scopes: []access.Scope{access.ScopeOperator}}
			next.ServeHTTP(w, r)
			return
		}

		// Later steps read only Authorization.
		if token := r.Header.Get(access.TokenHeader); token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
			w.Header().Set("Vary", access.TokenHeader)
		}

		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		found, ok := s.Tokens.Find(strings.TrimSpace(token))
		s.Tokens.NoteUse(r, strings.TrimSpace(token), ok, s.Clock.Now())
		if !strings.EqualFold(scheme, "Bearer") || !ok {
			s.unauthorized(w, r)
			return
		}
		*who = found

		who.Name = access.WithKubeUser(who.Name, r.Header.Get(access.KubeUserHeader))
		if r.Method != http.MethodGet && r.Method != http.MethodHead && !who.Has(access.ScopeOperator) && !who.Has(access.ScopeCrawler) {
			httpapi.RespondError(w, r, http.StatusForbidden, "forbidden", who.Subject()+" is read-only: requires scope "+writingScopes(r))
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
	// The token may be valid. After a 401, a gateway would close its tunnels, and a client would give up its leases.
	if s.Tokens.View().Incomplete {
		httpapi.RespondRetry(w, r, http.StatusServiceUnavailable, "unavailable", "the token cannot be verified, because the API has not been able to read the stored tokens", time.Second)

		return
	}

	if wait := s.authFailures.record(r.RemoteAddr); wait > 0 {
		httpapi.RespondRetry(w, r, http.StatusTooManyRequests, "too_many_failures",
			fmt.Sprintf("more than %d failed authentications per minute; check the token and retry later", failuresPerMinute), wait)
		return
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="fairlead"`)
	httpapi.RespondError(w, r, http.StatusUnauthorized, "unauthorized", "missing or invalid token; send Authorization: Bearer <token>")
}
