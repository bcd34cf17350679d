package access

// Scope is a set of permissions.
type Scope string

// The scopes that a caller can have.
const (
	// ScopeCrawler allows viewing proxies and metrics, viewing and changing the token's own leases, and calling
	// the gateway routes.
	ScopeCrawler Scope = "crawler"
	// ScopeOperator allows every request.
	ScopeOperator Scope = "operator"
	// ScopeRead allows viewing everything, but no changes.
	ScopeRead Scope = "read"
)

// Limits holds the namespaces to which each of a caller's scopes applies.
type Limits map[Scope]Namespaces

// LimitTo returns Limits that apply the crawler and read scopes to n.
func LimitTo(n Namespaces) Limits { return Limits{ScopeCrawler: n, ScopeRead: n} }

// Of returns the namespaces of a scope. A missing limit grants none.
func (l Limits) Of(s Scope) Namespaces {
	if n, ok := l[s]; ok {
		return n
	}
	return Namespaces{}
}
