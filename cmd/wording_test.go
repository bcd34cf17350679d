package cmd

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestOnlyJSONAndFailuresOfTheAPIShowTheCodeAndTheRequestID(t *testing.T) {
	token := fileWith(t, "token", "secret")

	for _, test := range []struct {
		line          string
		status        int
		code, message string
		want          string
	}{
		{"addon history helo", 404, "unknown_addon", "add-on helo not found; see the list", "add-on helo not found; see the list"},
		{"addon history helo -o json", 404, "unknown_addon", "not found", "get add-on helo: unknown_addon: not found (request r1)"},
		{"addon history web", 500, "internal", "it broke", "get add-on web: internal: it broke (request r1)"},
		{"addon rollback web 3", 409, "suspended", "resume it", "plan the rollback of add-on web: resume it"},
		{"lease renew x", 404, "unknown_lease", "lease x not found; acquire another", "lease x not found; acquire another"},
		{"addon list", 401, "unauthorized", "send a header", "API rejected the token in " + token + "; check --token-file"},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, fmt.Sprintf(`{"error": %q, "message": %q, "requestID": "r1"}`, test.code, test.message), test.status)
		}))
		out := printed(t, append(strings.Fields(test.line), "--api-url", api.URL, "--token-file", token)...)
		api.Close()

		if got, want := strings.ReplaceAll(out, api.URL, "API"), "fairlead: "+test.want+"\n"; got != want {
			t.Errorf("%s printed %q, want %q", test.line, got, want)
		}
	}
}

func TestNoServerGetsARemedyWithoutARoute(t *testing.T) {
	url := "http://" + testutil.ReserveAddress(t)

	out := printed(t, "status", "--api-url", url, "--token-file", fileWith(t, "token", "secret"))
	if !strings.HasPrefix(out, "fairlead: nothing listens at "+url+"; ") || strings.Contains(out, "/v1/") {
		t.Errorf("printed %q, want only the address and a remedy, and no route", out)
	}
}

func TestScaleSaysWhatANumberOfReplicasIs(t *testing.T) {
	const want = `invalid number of replicas "abc"; pass a whole number, such as 3`

	err := runAgainst(t, `{}`, "pool scale p1 abc", io.Discard)
	if fmt.Sprint(err) != want {
		t.Errorf("error = %v, want %q", err, want)
	}
}

func TestAMistakeInTheCommandLineGetsARemedy(t *testing.T) {
	for line, want := range map[string]string{
		"proxy ls":           "unknown command \"ls\" for \"fairlead proxy\"; `fairlead status` lists the proxies, and `fairlead pool` changes them",
		"statsu --strict":    `unknown command "statsu" for "fairlead"; did you mean status?`,
		"nonsense":           "unknown command \"nonsense\" for \"fairlead\"; see `fairlead --help`",
		"addon list web":     "unknown command \"web\" for \"fairlead addon list\"; see `fairlead addon list --help`",
		"addon list --wrong": "unknown flag: --wrong; see `fairlead addon list --help`",
		"addon check no.yml": "no.yml does not exist; name a folder of definitions, or one file",
		"pool create x":      "missing a required flag; pass --provider NAME (name of the provider that runs the proxies; fairlead provider ls lists them)",
	} {
		if got := printed(t, strings.Fields(line)...); got != "fairlead: "+want+"\n" {
			t.Errorf("%s printed %q, want %q", line, got, want)
		}
	}
}
