package fileutil

import (
	"fmt"
	"strings"
	"testing"
)

func TestYAMLLimit(t *testing.T) {
	limit := YAMLLimit{bytes: 1 << 20, values: 5000}
	long := "a: &a " + strings.Repeat("x", 100_000) + "\n"
	nested := func(depth int, inner string) string {
		return strings.Repeat("[", depth) + inner + strings.Repeat("]", depth)
	}

	var doubling strings.Builder
	for i := range 100 {
		_, _ = fmt.Fprintf(&doubling, "a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}

	const (
		accepted = "<nil>"
		tooLarge = "it exceeds the limit of 1 MiB after expanding aliases"
		tooMany  = "it exceeds the limit of 5000 values"
		tooDeep  = "it exceeds the limit of 200 levels of nesting"
	)

	for name, c := range map[string]struct{ text, want string }{
		"nothing":                     {"", accepted},
		"aliases within the limit":    {long + "b: [" + strings.Repeat("*a,", 9) + "]", accepted},
		"aliases past the limit":      {long + "b: [" + strings.Repeat("*a,", 10) + "]", tooLarge},
		"aliases in later documents":  {long + strings.Repeat("--- *a\n", 10), tooLarge},
		"aliases that would overflow": {"a0: &a0 x\n" + doubling.String(), tooMany},
		"an alias of itself":          {"&a [*a]", tooDeep},
		"depth within the limit":      {nested(199, "x"), accepted},
		"depth past the limit":        {nested(200, "x"), tooDeep},
		"depth through an alias":      {"a: &a " + nested(150, "x") + "\nb: " + nested(150, "*a"), tooDeep},
		"many values before an error": {"[" + strings.Repeat("a,", 6000), tooMany},
		"many duplicate keys":         {strings.Repeat("a:\n", 448), "it exceeds the limit of 100000 pairs of duplicate keys"},
		"JSON that is not YAML":       {`["\ud83d\ude00 & *"]`, accepted},
		"deep JSON that is not YAML":  {`["\ud83d\ude00", ` + nested(200, "1") + "]", tooDeep},
		"an error without aliases":    {"a: [", accepted},
		"an error after aliases":      {"a: &a x\nb: *a\nc: @", "yaml: line 3: found character that cannot start any token"},
	} {
		if got := fmt.Sprint(limit.Check([]byte(c.text))); got != c.want {
			t.Errorf("%s: error = %s, want %s", name, got, c.want)
		}
	}
}

func TestATextWithoutAnchorsIsLeftToItsReader(t *testing.T) {
	const text = "url: 'http://a/?b&c'\nschedule: '* * * * *'\n---\nold: {{ x }} y\n"

	if err := ConfigYAML.Check([]byte(text)); err != nil {
		t.Error(err)
	}
}
