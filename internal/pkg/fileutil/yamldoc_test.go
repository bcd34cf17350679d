package fileutil

import (
	"fmt"
	"strings"
	"testing"
)

func TestSingle(t *testing.T) {
	const accepted = "<nil>"
	for text, want := range map[string]string{
		"":                              accepted,
		"# comment\n":                   accepted,
		"# comment\n---\na: 1\n":        accepted,
		"a: 1\n---\n# comment\n---\n":   accepted,
		"a: 1\n...\n":                   accepted,
		"a: |\n  ---\n  b: 2\n":         accepted,
		"a: 1\n---\nb: 2\n":             "a second document begins in line 2",
		"\ufeffa: 1\r\n---\r\nb: 2\r\n": "a second document begins in line 2",
		"a: 1\n---\n---\nb: 2\n":        "a second document begins in line 3",
		"---\n---\nb: 2\n":              "a second document begins in line 2",
		"a: 1\n---\nb: [\n":             "yaml: line",
		"a: 1\n...\nb: 2\n":             "yaml: line",
		"{\"a\": 1}\n{\"b\": 2}\n":      "yaml: line",
	} {
		if got := fmt.Sprint(RequireSingleDocument([]byte(text))); !strings.HasPrefix(got, want) {
			t.Errorf("Single(%q) = %s, want %s", text, got, want)
		}
	}
}
