package cmd

import (
	"os"
	"strings"
	"testing"
)

func TestConsolePrintsTheAddressUnlessTheContextIsAKubeconfigs(t *testing.T) {
	s := newTerminal(t)

	if err := os.WriteFile("token", []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct{ line, want string }{
		{line: "context add prod --api-url https://fairlead.example --token-file token", want: "context prod"},
		{line: "--context prod console", want: "Console: https://fairlead.example\n"},
		{line: "console --api-url https://other.example --token-file token", want: "Console: https://other.example\n"},
	} {
		if out, err := s.run(step.line); err != nil || !strings.Contains(out, step.want) {
			t.Errorf("%s: got %q and error %v, want %q", step.line, out, err, step.want)
		}
	}

	if _, err := s.run("--context typo console"); err == nil {
		t.Error("an unknown context: error = nil, want one")
	}
}
