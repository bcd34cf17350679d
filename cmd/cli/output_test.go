package cli_test

import (
	"strings"
	"testing"

	"example.com/fairlead/cmd/cli"
)

func TestACellCannotControlTheTable(t *testing.T) {
	var out strings.Builder

	if err := cli.NewTable(&out, "a\nb\tc", "", "\u202e").Flush(); err != nil {
		t.Fatal(err)
	}

	if got, want := out.String(), "a b c   -   \ufffd\n"; got != want {
		t.Errorf("row = %q, want %q", got, want)
	}
}
