package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

// advanceWhileWaiting advances a gateway's fake clock for as long as a request waits for a proxy. The clock stands
// still otherwise, and skips the time for which the process stalls, so that no lease ages unless a test says so.
func advanceWhileWaiting(ctx context.Context, clock *clocktesting.FakeClock, waiting func() bool) {
	const step = 25 * time.Millisecond
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if waiting() {
			clock.Step(step)
		}
	}
}

// hideFakeClock corrects the age of the leases in a heartbeat. By a fake clock they look so young that the API would
// take them for lost grants.
func hideFakeClock(r *http.Request) {
	var h shares.Heartbeat
	if r.URL.Path == reservation.PathHeartbeat && json.NewDecoder(r.Body).Decode(&h) == nil {
		h.OldestRenewal = time.Hour
		body := must(json.Marshal(h))
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
	}
}
