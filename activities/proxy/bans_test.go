package proxy

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

func TestCountBans(t *testing.T) {
	in := wire.BansInput{Proxy: demo.Proxy, Address: wire.Endpoint{Host: "10.0.0.1", Port: 3128}}
	tests := []struct {
		name        string
		code        int
		body        string
		bans        int
		after       time.Duration
		wantMessage string
	}{
		{name: "the address was banned", code: 200, body: `{"phase":"Ready","host":"10.0.0.1","port":3128,"activeLeases":2,"bans":7}`, bans: 7},
		{name: "the address was not banned", code: 200, body: `{"host":"10.0.0.1","port":3128,"activeLeases":0,"bans":0}`},
		{name: "bans of another host are ignored", code: 200, body: `{"host":"10.0.0.2","port":3128,"activeLeases":0,"bans":7}`, after: drainPollInterval, wantMessage: "at 10.0.0.2:3128; waiting for 10.0.0.1:3128"},
		{name: "bans of another port are ignored", code: 200, body: `{"host":"10.0.0.1","port":3129,"activeLeases":0,"bans":7}`, after: drainPollInterval, wantMessage: "at 10.0.0.1:3129; waiting for 10.0.0.1:3128"},
		{name: "an unknown proxy has none", code: 404, body: `{"error":"unknown_proxy"}`},
		{name: "an API without ban counts is retried", code: 200, body: `{"host":"10.0.0.1","port":3128,"activeLeases":0}`, after: drainPollInterval, wantMessage: "older than this worker"},
		{name: "a response from another service is retried", code: 200, body: `{"bans":7}`, after: drainPollInterval, wantMessage: "--api-url is not a Fairlead API"},
		{name: "an API without a leader is retried", code: 503, body: `{"error":"no_leader"}`, after: drainPollInterval, wantMessage: "503 no_leader"},
		{name: "the token is rejected", code: 401, body: `{"error":"unauthorized"}`, after: drainPollInterval, wantMessage: "--api-token-file"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet || r.URL.Path != "/v1/proxies/crawl/demo" {
					t.Errorf("asked with %s for %s", r.Method, r.URL.Path)
				}
				w.WriteHeader(tt.code)
				_, _ = io.WriteString(w, tt.body)
			}))
			defer api.Close()
			got, err := NewDrains(DrainOptions{URL: api.URL}).CountBans(t.Context(), in)
			var notYet *outcome.NotYet
			switch {
			case errors.As(err, &notYet):
				if notYet.After != tt.after || !strings.Contains(notYet.What, tt.wantMessage) {
					t.Errorf("retry after %s, %q; want %s, %q", notYet.After, notYet.What, tt.after, tt.wantMessage)
				}
			case err != nil:
				t.Errorf("error = %v, want NotYet", err)
			case tt.after != 0 || got.Count != tt.bans:
				t.Errorf("bans = %d, want %d, or a retry after %s", got.Count, tt.bans, tt.after)
			}
		})
	}
}
