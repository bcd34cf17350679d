package proxylist

import (
	"fmt"
	"testing"
)

func TestEmptyCellsAreNotPartOfAPassword(t *testing.T) {
	const first, second = "192.0.2.1:80:bob:", "\r\n192.0.2.2:80:bob:"
	for input, want := range map[string]string{
		first + "a;;;" + second + "a;;;\r\n;;;\r\n": "[a a] false",
		`"` + first + `a,b""c"`:                     `[a,b"c] false`,
		`"` + first + `a""";;`:                      `[a"] false`,
		first + "a,,,,":                             "[a] false",
		first + "a;" + second + "b;":                "[a b] false",
		first + "a;;;" + second + "b;;":             "[a; b] true",
		first + "a;" + second + "a;":                "[a; a;] true",
		first + "a;;" + second + "b":                "[a;; b] true",
		first + "a;b" + second + "c,d":              "[a;b c,d] false",
	} {
		list, err := Parse([]byte(input), "", "")
		if err != nil {
			t.Fatalf("%q: %v", input, err)
		}
		var passwords []string
		for _, e := range list.Entries {
			passwords = append(passwords, e.Password)
		}
		if got := fmt.Sprint(passwords, list.Warning() != ""); got != want {
			t.Errorf("%q: passwords and warning = %s, want %s", input, got, want)
		}
	}
}
