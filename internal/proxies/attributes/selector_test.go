package attributes_test

import (
	"testing"

	"example.com/fairlead/internal/proxies/attributes"
)

func TestMatches(t *testing.T) {
	type attrs = map[string]string
	type lists = map[string][]string
	de := attrs{"country": "de"}

	country := []string{"country"}
	for _, tc := range []struct {
		name         string
		terms        attributes.Terms
		attributes   attrs
		placeholders []string
		want         bool
	}{
		{"no terms", attributes.Terms{}, nil, nil, true},
		{"exact", attributes.Terms{Exact: de}, de, nil, true},
		{"exact is case-sensitive", attributes.Terms{Exact: attrs{"country": "DE"}}, de, nil, false},
		{"exact without the attribute", attributes.Terms{Exact: de}, nil, nil, false},
		{"exact with a placeholder", attributes.Terms{Exact: de}, nil, country, true},
		{"a value that would alter the login", attributes.Terms{Exact: attrs{"country": "de:x"}}, nil, country, false},
		{"anyOf ignores case", attributes.Terms{AnyOf: lists{"country": {"FR", "DE"}}}, de, nil, true},
		{"anyOf without a listed value", attributes.Terms{AnyOf: lists{"country": {"fr"}}}, de, nil, false},
		{"noneOf with a listed value", attributes.Terms{NoneOf: lists{"country": {"DE"}}}, de, nil, false},
		{"noneOf without the attribute", attributes.Terms{NoneOf: lists{"country": {"de"}}}, nil, nil, true},
		{"noneOf when the vendor chooses", attributes.Terms{NoneOf: lists{"country": {"de"}}}, nil, country, false},
		{"every term must match", attributes.Terms{Exact: de, AnyOf: lists{"kind": {"dc"}}}, de, nil, false},
	} {
		if got := attributes.Matches("", tc.terms.Selector(), tc.attributes, tc.placeholders); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}
