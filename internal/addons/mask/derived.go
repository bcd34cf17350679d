package mask

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file, with derived_*.go, finds and hides the parts of rendered objects and error messages that depend on a
// secret, whatever a template did with that secret.
//
// The caller renders again with its secret inputs changed by each of the Alterations. A Comparison turns the
// differences into marks, which are stored with the object. Hide and DerivedValues apply the marks later.

const (
	// DerivedPlaceholder replaces a derived value.
	DerivedPlaceholder = "<secret>"
	// NoneDerived is the marks of an object that was compared and has no derived value.
	NoneDerived = "[]"

	// minSearched is the length in bytes from which a value is distinctive enough to search for in other text.
	minSearched = 4
)

// GeneratedSuffix matches the hash of its content that kustomize appends to the name of a generated object.
var GeneratedSuffix = regexp.MustCompile(`-[245-9bcdfghkmt]{10}$`)

// mark is a derived part of one line of a field, or a derived map key. Its JSON form is stored.
type mark struct {
	// Path leads to the field, or to the map that has the key. See step for list elements. Without a path, Value
	// is only searched for.
	Path []string `json:"path,omitempty"`
	Key  bool     `json:"key,omitempty"`
	// Before, Value and After make up the line. Only Value is derived.
	Before string `json:"before,omitempty"`
	Value  string `json:"value"`
	After  string `json:"after,omitempty"`
	// Common is set if Value consists of public words, so that other text may contain it by coincidence.
	Common bool `json:"common,omitempty"`
	// Coincidence is set, without a Path, if Value is a secret that the object contains anyway: it consists of public
	// words, such as a user name that is also the chart's name.
	Coincidence bool `json:"coincidence,omitempty"`
}

// DerivedValues returns the texts to search for in messages and logs, given an object's marks. A short or common value
// is returned with the rest of its line and in quotes, as the API server cites it, so that ordinary words stay
// readable.
func DerivedValues(marks string) [][]byte {
	var all [][]byte
	for _, m := range decode(marks) {
		if m.Coincidence {
			continue
		}
		if m.Common || len(m.Value) < minSearched {
			m.Value = strconv.Quote(m.Before + m.Value + m.After)
		}
		all = append(all, []byte(m.Value))
	}
	return all
}

// IsNameDerived reports whether an object's marks cover its name or namespace.
func IsNameDerived(marks string) bool {
	return slices.ContainsFunc(decode(marks), func(m mark) bool {
		return slices.Equal(m.Path, []string{"metadata", "name"}) || slices.Equal(m.Path, []string{"metadata", "namespace"})
	})
}

// HasDerived reports whether an object's marks cover anything.
func HasDerived(marks string) bool { return strings.ReplaceAll(marks, NoneDerived, "") != "" }

// decode reads the results of any number of comparisons, one after the other.
func decode(marks string) (all []mark) {
	decoder := json.NewDecoder(strings.NewReader(marks))

	for {
		var list []mark
		if decoder.Decode(&list) != nil { // the only error is the end: Comparison wrote the marks, and the store verifies their digest
			return all
		}

		all = append(all, list...)
	}
}

// step returns the path step of a list element: its name if it has one, and otherwise a wildcard. An index would
// not do, because the cluster may insert elements.
func step(element any) string {
	fields, _ := element.(map[string]any)
	if name, ok := fields["name"].(string); ok {
		return "name=" + name
	}
	return "*"
}
