package access

// Scope is a set of permissions. server.Scope describes each.
type Scope string

// The scopes that a caller can have.
const (
	ScopeCrawler  Scope = "crawler"
	ScopeOperator Scope = "operator"
	ScopeRead     Scope = "read"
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
