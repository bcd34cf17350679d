package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// This file limits a caller to the proxies and pools of some namespaces.

// Namespaces lists the namespaces that a caller may use. Nil means all, and an empty list means none. Tag a JSON
// field of this type omitzero, because omitempty would turn none into all.
type Namespaces []string

// Has reports whether n includes a namespace.
func (n Namespaces) Has(namespace string) bool { return n == nil || slices.Contains(n, namespace) }

// HasKey reports whether n includes the object with the key namespace/name.
func (n Namespaces) HasKey(key string) bool { return n.Has(NamespaceOf(key)) }

// Equal reports whether n and other list the same namespaces in the same order.
func (n Namespaces) Equal(other Namespaces) bool {
	return (n == nil) == (other == nil) && slices.Equal(n, other)
}

// Union returns the namespaces that are in n or in other, sorted.
func (n Namespaces) Union(other Namespaces) Namespaces {
	if n == nil || other == nil {
		return nil
	}
	both := append(append(Namespaces{}, n...), other...)
	slices.Sort(both)
	return slices.Compact(both)
}

// Validate checks a list that a user wrote.
func (n Namespaces) Validate() error {
	if n != nil && len(n) == 0 {
		return errors.New("list at least one namespace, or omit the setting to allow all")
	}
	for _, name := range n {
		if len(validation.IsDNS1123Label(name)) > 0 {
			return fmt.Errorf("%q is not a namespace: use lower-case letters, digits and hyphens", name)
		}
	}
	return nil
}

// UnmarshalJSON reads null as none, so that "namespaces:" with its items commented out does not mean all.
func (n *Namespaces) UnmarshalJSON(data []byte) error {
	var names []string
	if err := json.Unmarshal(data, &names); err != nil {
		return errors.New("namespaces must be a list of strings, such as [team-a]")
	}
	*n = append(Namespaces{}, names...)
	return nil
}

// NamespaceOf returns the namespace in a key of the form namespace/name.
func NamespaceOf(key string) string {
	namespace, _, _ := strings.Cut(key, "/")
	return namespace
}

// SharedPoolName returns a warning if one of `pools` has the given name in another namespace, and otherwise "".
func SharedPoolName[P interface {
	GetNamespace() string
	GetName() string
}](namespace, name string, pools []P) string {
	var others []string
	for _, p := range pools {
		if p.GetName() == name && p.GetNamespace() != namespace {
			others = append(others, p.GetNamespace())
		}
	}
	if len(others) == 0 {
		return ""
	}
	slices.Sort(others)
	return fmt.Sprintf("a pool named %s also exists in %s, and pool=%[1]s mixes them; select pool=%[3]s/%[1]s, or limit tokens to namespaces",
		name, strings.Join(others, ", "), namespace)
}
