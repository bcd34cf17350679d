package attributes

import (
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/internal/pkg/access"
)

const (
	// namespacesKey is the entry of a Selector that Confine adds. Clients cannot set it, because the API rejects
	// control characters in attribute names.
	namespacesKey = "\x03namespaces"
	// poolAttribute is the attribute that may be selected as NAMESPACE/NAME.
	poolAttribute = "pool"
)

// Confine returns a selector that matches only the proxies of s that are in the given namespaces.
func Confine(s Selector, namespaces access.Namespaces) Selector {
	if namespaces == nil {
		return s
	}
	confined := Selector{}
	maps.Copy(confined, s)
	confined[namespacesKey] = strings.Join(namespaces, separator)
	return confined
}

// Admits reports whether a proxy in the namespace could match s. It considers the namespaces from Confine and an
// exact term pool=NAMESPACE/NAME.
func Admits(s Selector, namespace string) bool {
	list, confined := s[namespacesKey]
	named, _ := Split(poolAttribute, s[poolAttribute])
	return (!confined || listsNamespace(list, namespace)) && (named == "" || named == namespace)
}

// Split separates the value of pool=NAMESPACE/NAME. For any other term, it returns "" and the value.
func Split(attribute, value string) (namespace, rest string) {
	if attribute == poolAttribute {
		if namespace, name, ok := strings.Cut(value, "/"); ok && namespace != "" {
			return namespace, name
		}
	}
	return "", value
}

func listsNamespace(list, namespace string) bool {
	return namespace != "" && slices.Contains(strings.Split(list, separator), namespace)
}

// refersTo reports whether value, from a list for an attribute, names the value that a proxy in the namespace has.
// It ignores letter case.
func refersTo(attribute, value, namespace, have string) bool {
	in, rest := Split(attribute, value)
	return strings.EqualFold(value, have) || strings.EqualFold(rest, have) && strings.EqualFold(in, namespace)
}
