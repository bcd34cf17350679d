package server

import (
	"cmp"
	"fmt"
	"slices"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/reservation"
)

// maxValues is the limit on the values of one anyOf or noneOf entry.
const maxValues = 256

func checkTerms(t attributes.Terms) error {
	for name, value := range t.Exact {
		if err := checkAttribute(name, value); err != nil {
			return err
		}
	}
	if err := checkPools(t); err != nil {
		return err
	}
	return cmp.Or(checkLists("anyOf", t.AnyOf), checkLists("noneOf", t.NoneOf))
}

func checkPools(t attributes.Terms) error {
	if t.Pools == nil {
		return nil
	}
	if _, exact := t.Exact[poolAttribute]; exact || t.AnyOf[poolAttribute] != nil {
		return httpapi.BadRequest("invalid_selector", "pools cannot be combined with pool in selector or anyOf")
	}

	if len(t.Pools) == 0 || len(t.Pools) > reservation.MaxPools || slices.Contains(t.Pools, "") {
		return httpapi.BadRequest("invalid_selector", "pools must list 1 to %d names", reservation.MaxPools)
	}
	return checkLists("pools", map[string][]string{poolAttribute: t.Pools})
}

func checkLists(field string, lists map[string][]string) error {
	for name, values := range lists {
		if len(values) == 0 || len(values) > maxValues {
			return httpapi.BadRequest("invalid_selector", "%s[%q] must list 1 to %d values", field, name, maxValues)
		}
		for _, value := range values {
			if err := checkAttribute(name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// explainSelector returns the error message for a selector that matches no proxy. The message lists the attributes
// and values that exist in the given namespaces. If the selector matches a pool that has no members yet, matching proxies may still
// appear, so explainSelector returns "".
func (s *server) explainSelector(terms attributes.Terms, namespaces access.Namespaces) string {
	var existing attributeValues
	proxies := inNamespaces(namespaces, s.fleet.All())
	populated := map[string]bool{}
	for _, p := range proxies {
		// The engine has already dropped a member that is being deleted.
		if p.DeletionTimestamp.IsZero() {
			populated[poolKeyOf(p)] = true
		}

		existing.add(p.Spec.Attributes, s.candidate(p).Placeholders)
	}
	for _, pool := range s.fleet.pools.in(namespaces) {
		attrs := pool.MemberAttributes()
		if !populated[pool.Namespace+"/"+pool.Name] && attributes.Matches(pool.Namespace, terms.Selector(), attrs, nil) {
			return ""
		}
		existing.add(attrs, nil)
	}
	if len(proxies)+len(existing) == 0 {
		return "there are no proxies and no pools; create a Proxy or a ProxyPool"
	}
	message := "no proxy and no pool matches the options"
	for _, name := range terms.Names() {
		if values, ok := existing[name]; ok {
			message += fmt.Sprintf("; values of %s: %s", name, httpapi.ListOf(values))
		} else {
			message += fmt.Sprintf("; no proxy has the attribute %s (attributes: %s)", name, httpapi.ListOf(existing))
		}
	}
	return message
}

// attributeValues maps each attribute name to the set of its values.
type attributeValues map[string]map[string]bool

func (v *attributeValues) add(attrs map[string]string, placeholders []string) {
	for name, value := range attrs {
		v.addValue(name, value)
	}

	for name, accepted := range attributes.DescribePlaceholders(placeholders) {
		v.addValue(name, "("+accepted+"; cannot be excluded)")
	}
}

func (v *attributeValues) addValue(name, value string) {
	if *v == nil {
		*v = attributeValues{}
	}
	if (*v)[name] == nil {
		(*v)[name] = map[string]bool{}
	}
	(*v)[name][value] = true
}
