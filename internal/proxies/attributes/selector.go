// Package attributes matches proxies by their attributes, and fills in the placeholders of a rotating proxy's login. The
// lease engine and the gateway share it. Package lease chooses among the proxies that match.
package attributes

import (
	"hash/fnv"
	"maps"
	"slices"
	"strings"
)

// A Selector maps attribute names to required values. AnyOf and NoneOf terms are stored under the attribute name
// prefixed with a control character, which the API rejects in real attribute names. A single map thus describes a
// whole selection, so a cache key can be derived from the map alone.
type Selector = map[string]string

const (
	anyOfPrefix  = "\x01"
	noneOfPrefix = "\x02"
	separator    = "\x00"
)

// Terms are the parts of a selector. AnyOf and NoneOf ignore letter case.
type Terms struct {
	Exact  map[string]string   `json:"selector,omitempty"`
	AnyOf  map[string][]string `json:"anyOf,omitempty"`
	NoneOf map[string][]string `json:"noneOf,omitempty"`
	// Pools selects any of these pools. Callers try them in order; see ByPool.
	Pools []string `json:"pools,omitempty"`
}

// Selector combines the terms.
func (t Terms) Selector() Selector {
	if len(t.AnyOf)+len(t.NoneOf)+len(t.Pools) == 0 {
		return t.Exact
	}
	s := Selector{}
	maps.Copy(s, t.Exact)
	for name, values := range t.AnyOf {
		s[anyOfPrefix+name] = strings.Join(values, separator)
	}
	for name, values := range t.NoneOf {
		s[noneOfPrefix+name] = strings.Join(values, separator)
	}
	if len(t.Pools) > 0 {
		s[anyOfPrefix+poolAttribute] = strings.Join(t.Pools, separator)
	}
	return s
}

// ByPool returns, for each of t.Pools, the terms that select only that pool.
func (t Terms) ByPool() (all []Terms) {
	for _, pool := range t.Pools {
		exact := map[string]string{}
		maps.Copy(exact, t.Exact)
		exact[poolAttribute] = pool
		all = append(all, Terms{Exact: exact, AnyOf: t.AnyOf, NoneOf: t.NoneOf})
	}
	return all
}

// WithoutPools returns terms that also exclude the given pools, which are namespace/name.
func (t Terms) WithoutPools(pools []string) Terms {
	if len(pools) == 0 {
		return t
	}
	noneOf := map[string][]string{}
	maps.Copy(noneOf, t.NoneOf)
	noneOf[poolAttribute] = slices.Concat(noneOf[poolAttribute], pools)
	t.NoneOf = noneOf
	return t
}

// Exact reports whether name, a key of a Selector, belongs to an exact term rather than to an AnyOf or NoneOf
// term.
func Exact(name string) bool { return name == "" || name[0] >= ' ' }

// Matches reports whether a proxy in a namespace satisfies s. `placeholders` is SelectablePlaceholders of the proxy's
// credentials. For example, it contains "country" if the user name is "bob-country-{country}".
func Matches(namespace string, s Selector, attributes map[string]string, placeholders []string) bool {
	for name, value := range s {
		if !MatchesEntry(namespace, name, value, attributes, placeholders) {
			return false
		}
	}
	return true
}

// MatchesEntry is Matches for one entry of a selector.
//
// If the proxy has a placeholder for the attribute, its vendor can be asked for any value. Two rules then apply:
//   - An exact or AnyOf term matches if one of its values passes PlaceholderAccepts.
//   - A NoneOf term matches only if the proxy also has the attribute, with a value that is not excluded. Without
//     that value, the vendor might choose an excluded one.
func MatchesEntry(namespace, name, value string, attributes map[string]string, placeholders []string) bool {
	if name == namespacesKey {
		return listsNamespace(value, namespace)
	}
	if Exact(name) {
		have, ok := attributes[name]
		if in, pool := Split(name, value); in != "" {
			return ok && (in == namespace && have == pool || have == value)
		}

		return ok && have == value || PlaceholderAccepts(placeholders, name, value)
	}
	return matchesList(namespace, name, value, attributes, placeholders)
}

func matchesList(namespace, name, value string, attributes map[string]string, placeholders []string) bool {
	have, ok := attributes[name[1:]]
	hasPlaceholder := slices.Contains(placeholders, name[1:])
	listed, fillable := false, false
	for v := range strings.SplitSeq(value, separator) {
		listed = listed || ok && refersTo(name[1:], v, namespace, have)
		fillable = fillable || PlaceholderAccepts(placeholders, name[1:], v)
	}
	if name[:1] == noneOfPrefix {
		return !listed && (ok || !hasPlaceholder)
	}
	return listed || fillable
}

// Values returns the values for the placeholders of a proxy that t selected. If AnyOf allows several values, a
// hash of the session ID picks one, so that a session always gets the same value. login holds the proxy's user
// name and password, which decide whether a value may have underscores.
func (t Terms) Values(attributes map[string]string, sessionID string, login ...string) map[string]string {
	values := map[string]string{}
	maps.Copy(values, attributes)
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(sessionID)) // a hash cannot fail
	var selectable []string
	if len(t.AnyOf) > 0 {
		selectable = SelectablePlaceholders(login...)
	}
	for name, choices := range t.AnyOf {
		choices = slices.DeleteFunc(slices.Clone(choices), func(v string) bool {
			return !PlaceholderAccepts(selectable, name, v) || slices.ContainsFunc(t.NoneOf[name], func(no string) bool { return strings.EqualFold(no, v) })
		})
		if len(choices) > 0 {
			values[name] = choices[int(hash.Sum32()>>8)%len(choices)]
		}
	}
	maps.Copy(values, t.Exact)
	values[SessionPlaceholder] = sessionID
	return values
}

// Names returns the sorted attribute names that t refers to.
func (t Terms) Names() []string {
	names := slices.AppendSeq(slices.AppendSeq(slices.Collect(maps.Keys(t.Exact)), maps.Keys(t.AnyOf)), maps.Keys(t.NoneOf))
	if len(t.Pools) > 0 {
		names = append(names, poolAttribute)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
