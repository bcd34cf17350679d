package proxy

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

var demo = wire.DrainInput{Proxy: wire.ProxyRef{Namespace: "crawl", Name: "demo", UID: "u"}, Incarnation: 3}

// pollOnce runs AwaitDrained and returns the retry delay and its reason, or zero values if the proxy is
// drained.
func pollOnce(t *testing.T, a *Drains) (time.Duration, string) {
	t.Helper()
	err := a.AwaitDrained(t.Context(), demo)
	var notYet *outcome.NotYet
	switch {
	case err == nil:
		return 0, ""
	case !errors.As(err, &notYet):
		t.Fatalf("error = %v, want NotYet", err)
	}
	return notYet.After, notYet.What
}

func TestAwaitDrained(t *testing.T) {
	tests := []struct {
		name        string
		code        int
		body        string
		after       time.Duration
		wantMessage string
	}{
		{name: "no lease is left", code: 200, body: `{"phase":"Draining","activeLeases":0}`},
		{name: "leases are left", code: 200, body: `{"phase":"Draining","activeLeases":2}`, after: drainPollInterval, wantMessage: "instance 3 of Proxy crawl/demo has active leases: 2"},
		{name: "the API may still grant leases", code: 200, body: `{"phase":"Ready","activeLeases":0}`, after: staleCacheDelay, wantMessage: "has not yet observed"},
		{name: "an unknown proxy has no leases", code: 404, body: `{"error":"unknown_proxy"}`},
		{name: "a 404 from another service is retried", code: 404, body: `nginx`, after: drainPollInterval, wantMessage: "404"},
		{name: "a response from another service is retried", code: 200, body: `{"phase":"Draining"}`, after: drainPollInterval, wantMessage: "--api-url is not a Fairlead API"},
		{name: "the token is rejected", code: 401, body: `{"error":"unauthorized"}`, after: drainPollInterval, wantMessage: "--api-token-file"},
		{name: "the API is unavailable", code: 503, body: `{"error":"unavailable"}`, after: drainPollInterval, wantMessage: "503 unavailable"},
		{name: "a redirection is not followed", code: 302, after: drainPollInterval, wantMessage: "302"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/v1/proxies/crawl/demo" {
					t.Errorf("asked for %s", r.URL.Path)
				}
				w.Header().Set("Location", "http://127.0.0.1:1/elsewhere")
				w.WriteHeader(tt.code)
				_, _ = io.WriteString(w, tt.body)
			}))
			defer api.Close()

			after, why := pollOnce(t, NewDrains(DrainOptions{URL: api.URL + "/"}))
			if after != tt.after || !strings.Contains(why, tt.wantMessage) {
				t.Errorf("retry after %s, %q; want %s, %q", after, why, tt.after, tt.wantMessage)
			}
		})
	}
}

func TestAwaitDrainedWithoutAnAPI(t *testing.T) {
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()

	for wantMessage, o := range map[string]DrainOptions{
		"--api-url":                 {},
		"connection refused":        {URL: gone.URL},
		"(--api-token-file): open ": {URL: gone.URL, TokenFile: filepath.Join(t.TempDir(), "none")},
	} {
		if after, why := pollOnce(t, NewDrains(o)); after != drainPollInterval || !strings.Contains(why, wantMessage) {
			t.Errorf("retry after %s, %q; want %s, %q", after, why, drainPollInterval, wantMessage)
		}
	}
}

func TestTheTokenIsReadForEachCall(t *testing.T) {
	var sent []string
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = append(sent, r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer api.Close()
	file := filepath.Join(t.TempDir(), "token")

	a := NewDrains(DrainOptions{URL: api.URL, TokenFile: file})
	for _, token := range []string{"first", "second"} {
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, why := pollOnce(t, a); strings.Contains(why, token) {
			t.Errorf("the message leaks the token: %s", why)
		}
	}
	if diff := cmp.Diff([]string{"Bearer first", "Bearer second"}, sent); diff != "" {
		t.Errorf("sent (-want +got):\n%s", diff)
	}
}

func TestCheck(t *testing.T) {
	for address, ok := range map[string]bool{
		"": true, "http://127.0.0.1:8090": true, "https://api.example/fairlead/": true,
		"127.0.0.1:8090": false, "ftp://api": false, "http://": false, "http://[::1": false,
	} {
		if err := (DrainOptions{URL: address}).Check(); (err == nil) != ok {
			t.Errorf("%q: %v", address, err)
		}
	}
}

func TestCountEndedLeases(t *testing.T) {
	for body, want := range map[string]wire.EndedLeases{
		`{"activeLeases":0,"endedLeases":3}`: {Count: 3, Known: true},
		`{"activeLeases":0,"endedLeases":0}`: {Known: true},
		`{"activeLeases":0}`:                 {},
		`nginx`:                              {},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		t.Cleanup(api.Close)

		if got, err := NewDrains(DrainOptions{URL: api.URL}).CountEndedLeases(t.Context(), demo.Proxy); got != want || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", body, got, err, want)
		}
	}
}
