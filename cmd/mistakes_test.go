package cmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// runAgainst executes a command line against an API that has one response.
func runAgainst(t *testing.T, response, line string, out io.Writer) error {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, response) }))
	defer api.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	root := NewCommand("test")
	root.SetOut(out)
	root.SetErr(io.Discard)

	return execute(t.Context(), root, append(strings.Fields(line), "--api-url", api.URL, "--token-file", token))
}

func TestHelpWithAnUnknownTopicPrintsTheGeneralHelp(t *testing.T) {
	s := newTerminal(t)
	want, _ := s.run("--help")

	for _, line := range []string{"--help proxies-and-more", "-h statsu"} {
		if got, err := s.run(line); got != want || err != nil {
			t.Errorf("%s: error = %v, output:\n%.300s\nwant the general help", line, err, got)
		}
	}
}

func TestSitesTellsATypoFromAHost(t *testing.T) {
	for line, want := range map[string]string{"sites lss": "ls", "sites sett": "set", "sites rm shop.example": "unset"} {
		if err := runAgainst(t, `{}`, line, io.Discard); err == nil || !strings.Contains(err.Error(), "did you mean") || !strings.Contains(err.Error(), " "+want) {
			t.Errorf("%s: error = %v, want the suggestion %s", line, err, want)
		}
	}
	for line, response := range map[string]string{"sites sett": `{"matches": 1}`, "sites se.t": `{}`, "sites intranet": `{}`, "sites --help": ``} {
		if err := runAgainst(t, response, line, io.Discard); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestATokenThatCannotBePrintedNamesItsRevocation(t *testing.T) {
	reader, closed := io.Pipe()
	_ = reader.Close()
	if err := runAgainst(t, `{}`, "token create shop", closed); err == nil || !strings.Contains(err.Error(), "`fairlead token revoke shop`") {
		t.Errorf("error = %v, want the command that revokes the token", err)
	}
}
