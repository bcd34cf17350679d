package client_test

import (
	"net/http"
	"testing"
	"time"

	"example.com/fairlead/api/client"
)

func TestRetryAfterRoundsUpToSeconds(t *testing.T) {
	const now, before = "Tue, 03 Mar 2026 10:00:00 GMT", "Tue, 03 Mar 2026 09:59:59 GMT"
	for _, tt := range []struct {
		status  int
		header  string
		seconds time.Duration
	}{
		{429, "2.0", 2}, {429, "2.01", 3}, {429, "0.2", 1}, {429, "0", 1}, {429, now, 1}, {429, before, 1}, {429, "99999999999999999999.5", 86400},
		{403, "2.0", 2}, {503, "0.5", 1}, {403, "0", 0}, {503, "0", 0},
		{429, "", 0}, {429, "-1", 0}, {429, "NaN", 0}, {429, "Inf", 0}, {429, "1e3", 0}, {429, "1.2.3", 0},
	} {
		resp := &http.Response{StatusCode: tt.status, Header: http.Header{"Retry-After": {tt.header}, "Date": {now}}}
		if got := client.RetryAfter(resp); got != tt.seconds*time.Second {
			t.Errorf("%d with %q: got %s, want %d s", tt.status, tt.header, got, tt.seconds)
		}
	}
}
