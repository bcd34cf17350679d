package fileutil_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/fileutil"
)

func TestToken(t *testing.T) {
	for content, want := range map[string]string{
		"":                               "",
		"a":                              "a",
		"ab\n":                           "ab",
		"\ufeffab\r\n":                   "ab",
		"\xff\xfea\x00b\x00\r\x00\n\x00": "ab",
		"\xfe\xff\x00a\x00b":             "ab",
	} {
		if got := fileutil.Token([]byte(content)); got != want {
			t.Errorf("Token(%q) = %q, want %q", content, got, want)
		}
	}
}
