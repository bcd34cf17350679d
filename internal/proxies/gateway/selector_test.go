package gateway

import (
	"testing"

	"example.com/fairlead/internal/proxies/attributes"
)

func TestASelectorOptionSelectsItsValueAsText(t *testing.T) {
	values := []string{"a", "b", "a|b", "a,b", "a,plain", "a,session=b", "a:b", "a=b", "a>b", "50%", "a%2Cb", "%00", "São Paulo"}

	for _, value := range values {
		l := must(parseLogin(must(SelectorOption("tag", value)), "token"))
		equal(t, value+": other options", l.plain || l.session != "", false)

		for _, have := range values {
			// A user name that is written by hand may mean "%2C" literally.
			want := have == value || value == "a,b" && have == "a%2Cb"
			equal(t, value+" selects "+have, attributes.Matches("", l.selection.Selector(), map[string]string{"tag": have}, nil), want)
		}
	}
}

func TestASelectorOptionIsNoOtherOption(t *testing.T) {
	for _, pair := range [][2]string{
		{"session", "a"}, {"intercept", "true"}, {"tag!", "a"}, {"plain,tag", "a"}, {"a:b", "c"}, {" tag", "a"}, {"", "a"}, {"tag", ""}, {"tag", "a "}, {"tag", "a\nb"},
	} {
		if option, err := SelectorOption(pair[0], pair[1]); err == nil {
			t.Errorf("%q became the option %q, want an error", pair, option)
		}
	}
}

func TestAnEscapeAddsNoSeparatorToASelector(t *testing.T) {
	l := must(parseLogin("tag=a%00b", "token"))
	equal(t, "values", l.selection.AnyOf["tag"], []string{"a%00b"})
}
