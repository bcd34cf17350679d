package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/lease"
)

// Caller is the authenticated identity behind a request.
type Caller struct {
	// Name is shown in messages, approvals and commits. It may include the client's unverified claim, so it must not decide access.
	Name string
	// Client owns the caller's leases, sessions and quota. For a token it is the name.
	Client string
	Scopes []access.Scope
	// Limits holds the namespaces of each scope, except the operator's.
	Limits access.Limits
	Quota  lease.Quota
	// Person is true for a user who signed in through single sign-on, and false for an API token.
	Person bool
	// FormerClient is the name under which earlier versions stored a person's leases, or "".
	FormerClient string
}

// Subject names the caller in an error message.
func (c *Caller) Subject() string {
	if c.Person {
		return c.Name
	}
	return "token " + c.Name
}

// Has reports whether c has a scope in any namespace.
func (c *Caller) Has(s access.Scope) bool { return slices.Contains(c.Scopes, s) }

// Namespaces returns where c has a scope. An operator has every scope everywhere.
func (c *Caller) Namespaces(s access.Scope) access.Namespaces {
	switch {
	case c.Has(access.ScopeOperator):
		return nil
	case c.Has(s):
		return c.Limits.Of(s)
	}

	return access.Namespaces{}
}

// Visible returns the namespaces whose proxies c may view.
func (c *Caller) Visible() access.Namespaces {
	return c.Namespaces(access.ScopeCrawler).Union(c.Namespaces(access.ScopeRead))
}

// Owns reports whether the leases of client are c's own.
func (c *Caller) Owns(client string) bool {
	return client == c.Client || client != "" && client == c.FormerClient
}

// CanModify reports whether c may release, renew and report on the leases of client.
func (c *Caller) CanModify(client string) bool {
	return c.Has(access.ScopeOperator) || c.Has(access.ScopeCrawler) && c.Owns(client)
}

// ReaderOnly returns a 403 error unless the caller has the read or operator scope. The handler must still limit its
// response to Caller.Namespaces(access.ScopeRead).
func ReaderOnly(r *http.Request, what string) error {
	if who := CallerOf(r); !who.Has(access.ScopeOperator) && !who.Has(access.ScopeRead) {
		return NewError(http.StatusForbidden, "forbidden", who.Subject()+" may not "+what+": requires scope read or operator")
	}
	return nil
}

// AllNamespacesOnly returns a 403 error unless `allowed`, the caller's namespaces for an action, are all. It guards
// data that belongs to no namespace.
func AllNamespacesOnly(r *http.Request, allowed access.Namespaces, what string) error {
	if allowed != nil {
		return NewError(http.StatusForbidden, "forbidden", CallerOf(r).Subject()+" may not "+what+": it is limited to the namespaces "+strings.Join(allowed, ", "))
	}
	return nil
}

// OperatorOnly returns a 403 error unless the caller has the operator scope.
func OperatorOnly(r *http.Request, what string) error {
	if who := CallerOf(r); !who.Has(access.ScopeOperator) {
		return NewError(http.StatusForbidden, "forbidden", who.Subject()+" may not "+what+": requires scope operator")
	}
	return nil
}
