package text_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"example.com/fairlead/internal/pkg/text"
)

func TestHead(t *testing.T) {
	for name, c := range map[string]struct {
		in    string
		limit int
		want  string
	}{
		"short enough":              {"abc", 3, "abc"},
		"too long":                  {"abcd", 3, "abc (cut)"},
		"a character at the border": {"aäb", 2, "a (cut)"},
		"nothing":                   {"", 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := text.Head(c.in, c.limit, " (cut)"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestMiddle(t *testing.T) {
	for name, c := range map[string]struct {
		in    string
		limit int
		want  string
	}{
		"short enough":                        {"abc", 3, "abc"},
		"too long":                            {"abcdefghijkl", 9, "ab … kl"},
		"characters at both borders":          {"aäbbbbbbbbbäa", 9, "a … a"},
		"a limit below the length of the gap": {"abcdef", 4, "abcd"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := text.Middle(c.in, c.limit); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestMiddleIsBoundedInBytes(t *testing.T) {
	for limit := range 64 {
		got := text.Middle(strings.Repeat("漢ü", 40), limit)
		if len(got) > limit || !utf8.ValidString(got) {
			t.Errorf("limit %d: got %d bytes: %q", limit, len(got), got)
		}
	}
}

func TestLine(t *testing.T) {
	for in, want := range map[string]string{
		"  pod/wéb 日本":            "  pod/wéb 日本",
		"a\u200cb\u200dc":         "a\u200cb\u200dc",
		"a\r\nb\tc\u2028d\n":      "a b c d",
		"\x1b[2J\u202e\u2066\xff": "\ufffd[2J\ufffd\ufffd\ufffd",
	} {
		if got := text.Line(in); got != want {
			t.Errorf("Line(%q) = %q, want %q", in, got, want)
		}
	}
}
