package server_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/lease/leasetest"
)

// frozenLeader accepts requests and never responds, like a stopped process.
func frozenLeader(t *testing.T) (leader *httptest.Server, received <-chan *http.Request) {
	t.Helper()
	requests, testDone := make(chan *http.Request, 1), make(chan struct{})
	leader = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		requests <- r
		select {
		case <-r.Context().Done():
		case <-testDone:
		}
	}))
	t.Cleanup(leader.Close)
	t.Cleanup(func() { close(testDone) })
	return leader, requests
}

func TestForwardedRequestFailsWhenTheLeaderIsLost(t *testing.T) {
	for name, tt := range map[string]struct {
		method, path, body string
		change             func(w *world, stop func())
		errCode            string
	}{
		"when another replica leads":                    {"POST", "/v1/leases", `{"waitSeconds":60}`, func(w *world, _ func()) { w.place.Take("http://127.0.0.1:1") }, "leader_lost"},
		"when this replica becomes the leader":          {"POST", "/v1/leases", `{}`, func(w *world, _ func()) { w.place.GiveBack() }, "leader_lost"},
		"when this replica stops":                       {"POST", "/v1/leases", `{"waitSeconds":60}`, func(_ *world, stop func()) { stop() }, "stopping"},
		"when the leader is frozen but keeps its lease": {"GET", "/v1/leases", "", func(*world, func()) {}, "leader_lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			leader, received := frozenLeader(t)
			w, s := follower(t, leader.URL, nil)
			stop := leasetest.Start(t, w.options.Elector)
			replies := make(chan reply, 1)
			begun := time.Now()
			go func() {
				replies <- w.send(s, tt.method, tt.path, strings.NewReader(tt.body), func(r *http.Request) { r.Header.Set("Content-Type", "application/json") })
			}()
			<-received
			tt.change(w, stop)
			r := awaitReply(t, replies)
			if r.code != http.StatusServiceUnavailable || r.field(t, "error") != tt.errCode || r.header.Get("Retry-After") != "1" {
				t.Errorf("%d %v %s", r.code, r.header, r.text)
			}
			if took := time.Since(begun); took > time.Minute {
				t.Errorf("it took %s", took)
			}
		})
	}
}

func TestForwardingPreservesTheIdempotencyKey(t *testing.T) {
	leader, received := frozenLeader(t)
	w, s := follower(t, leader.URL, nil)
	replies := make(chan reply, 1)
	go func() {
		replies <- w.send(s, "POST", "/v1/leases", strings.NewReader(`{}`), withKey("k"), func(r *http.Request) { r.Header.Set("Connection", "Idempotency-Key") })
	}()
	if got := (<-received).Header.Get("Idempotency-Key"); got != "k" {
		t.Errorf("the leader got the key %q", got)
	}
	w.place.Take("http://127.0.0.1:1")
	awaitReply(t, replies)
}
