package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/internal/pkg/testutil"
)

func TestReplyClassifiesTheOutcome(t *testing.T) {
	for _, tt := range []struct {
		name                     string
		status                   int
		body                     string
		known, noEffect, inDoubt bool
	}{
		{"done", 201, `{}`, true, false, false},
		{"refused", 409, `{"error": "no_match"}`, true, false, false},
		{"not sent to the leader", 503, `{"error": "no_leader"}`, false, true, false},
		{"lost with the leader", 503, `{"error": "leader_lost"}`, false, false, true},
		{"store unavailable", 503, `{"error": "unavailable"}`, false, false, true},
		{"stopping", 503, `{"error": "stopping"}`, false, false, true},
		{"answered by something else", 502, `<html>`, false, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := answered(span{ms, 2 * ms}, tt.status, nil, []byte(tt.body))
			if r.known() != tt.known || r.noEffect != tt.noEffect || r.inDoubt() != tt.inDoubt {
				t.Errorf("known %t, noEffect %t, inDoubt %t, want %t, %t, %t", r.known(), r.noEffect, r.inDoubt(), tt.known, tt.noEffect, tt.inDoubt)
			}
			if (r.got == never) != tt.inDoubt {
				t.Errorf("it was over at %s", seconds(r.got))
			}
		})
	}
}

func testCaller(urls ...string) *caller {
	start := time.Now()
	return newCaller(func() time.Duration { return time.Since(start) }, "token", urls, harness.NewDice(1))
}

func TestDialErrorMeansNoEffect(t *testing.T) {
	r := testCaller("http://"+testutil.ReserveAddress(t)).send(t.Context(), request{method: http.MethodPost, path: "/", body: renewBody{}})
	if r.known() || !r.noEffect || r.inDoubt() {
		t.Errorf("got %s, want one that was not sent", r)
	}
}

func TestBrokenConnectionMeansUnknownOutcome(t *testing.T) {
	var asked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked.Add(1)
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	r := testCaller(server.URL).send(t.Context(), request{method: http.MethodPost, path: "/", body: renewBody{}, key: "k"})
	if !r.inDoubt() || r.got != never || asked.Load() != 1 {
		t.Errorf("got %s after %d requests, want an unknown outcome after one", r, asked.Load())
	}
}

func TestRetryUsesAnotherReplica(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	defer up.Close()
	c := testCaller(down.URL, up.URL)
	doubtful := 0
	for range 20 {
		r := c.retry(t.Context(), request{method: http.MethodPost, path: "/", body: renewBody{}})
		if !r.is(http.StatusNoContent) {
			t.Fatalf("got %s, want the answer of the one that is up", r)
		}
		if r.inDoubt() {
			doubtful++
		}
	}
	if doubtful == 0 || doubtful == 20 {
		t.Errorf("%d of 20 requests are in doubt, want some", doubtful)
	}
}

func TestRetryStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()

	if r := testCaller("http://"+testutil.ReserveAddress(t)).retry(ctx, request{method: http.MethodGet, path: "/"}); r.known() {
		t.Errorf("got %s from a closed port", r)
	}
}
