package cmd

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/deploy/local/netnstest"
	"example.com/fairlead/internal/pkg/plaintext"
)

func TestCommandsSendNoTokenInClearToAPublicAddress(t *testing.T) {
	if !netnstest.Inside(t, "", "") {
		return
	}

	var tokens atomic.Int32

	port := netnstest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			tokens.Add(1)
		}

		_, _ = io.WriteString(w, "{}")
	})
	public := " --api-url http://" + netnstest.Public + port + " --token-file token"
	private := " --api-url http://" + netnstest.Private + port + " --token-file token"

	s := newTerminal(t)
	s.write("token", "s3cret")
	s.want("", "context add refused"+public)
	s.want("", "context add allowed --allow-plaintext"+public)

	wantSent := func(want bool, line string) {
		t.Helper()

		start := time.Now()
		out, err := s.run(line)

		if sent := tokens.Swap(0) > 0; sent != want {
			t.Errorf("fairlead %s: the token was sent: %t, want %t; error = %v", line, sent, want, err)
		}

		namesRemedy := err != nil && strings.Contains(out+err.Error(), "--allow-plaintext")
		if took := time.Since(start); !want && (!namesRemedy || took >= cli.DefaultRetryTimeout) {
			t.Errorf("fairlead %s: error = %v after %s, want the remedy without retries; output:\n%s", line, err, took, out)
		}
	}

	for _, command := range []string{"status", "addon list", "lease ls", "lease get", "pool list", "token list", "activity", "usage", "unfreeze"} {
		wantSent(false, command+public)
		wantSent(false, command+" --context refused")
	}

	wantSent(false, "addon list --context refus*")
	wantSent(true, "addon list --context allow*")
	wantSent(true, "addon list --context allowed")
	wantSent(true, "addon list --context refused --allow-plaintext")
	wantSent(true, "addon list --allow-plaintext"+public)
	wantSent(true, "addon list"+private)

	// connect refuses a private address too.
	wantSent(false, "connect"+private)
	wantSent(false, "connect --context refused")
	wantSent(true, "connect --allow-plaintext"+public)
	wantSent(true, "connect --context allowed")

	t.Setenv(plaintext.Env, "0")
	wantSent(false, "addon list"+public)
	t.Setenv(plaintext.Env, "1")
	wantSent(true, "addon list"+public)
	wantSent(false, "addon list --allow-plaintext=false"+public)
}
