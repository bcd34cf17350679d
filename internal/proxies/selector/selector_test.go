package selector_test

import (
	"testing"

	"example.com/fairlead/internal/proxies/selector"
)

func TestMatches(t *testing.T) {
	type attributes = map[string]string
	type lists = map[string][]string
	de, country := attributes{"country": "de"}, []string{"country"}
	for _, tc := range []struct {
		name         string
		terms        selector.Terms
		attributes   attributes
		placeholders []string
		want         bool
	}{
		{"no terms", selector.Terms{}, nil, nil, true},
		{"exact", selector.Terms{Exact: de}, de, nil, true},
		{"exact is case-sensitive", selector.Terms{Exact: attributes{"country": "DE"}}, de, nil, false},
		{"exact without the attribute", selector.Terms{Exact: de}, nil, nil, false},
		{"exact with a placeholder", selector.Terms{Exact: de}, nil, country, true},
		{"a value that would alter the login", selector.Terms{Exact: attributes{"country": "de:x"}}, nil, country, false},
		{"anyOf ignores case", selector.Terms{AnyOf: lists{"country": {"FR", "DE"}}}, de, nil, true},
		{"anyOf without a listed value", selector.Terms{AnyOf: lists{"country": {"fr"}}}, de, nil, false},
		{"noneOf with a listed value", selector.Terms{NoneOf: lists{"country": {"DE"}}}, de, nil, false},
		{"noneOf without the attribute", selector.Terms{NoneOf: lists{"country": {"de"}}}, nil, nil, true},
		{"noneOf when the vendor chooses", selector.Terms{NoneOf: lists{"country": {"de"}}}, nil, country, false},
		{"every term must match", selector.Terms{Exact: de, AnyOf: lists{"kind": {"dc"}}}, de, nil, false},
	} {
		if got := selector.Matches("", tc.terms.Selector(), tc.attributes, tc.placeholders); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}
