package server_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

// watchedPlace counts the lookups of the leader. A request makes one for each attempt.
type watchedPlace struct {
	lease.Place

	lookups atomic.Int32
}

func (p *watchedPlace) Leader() string {
	defer p.lookups.Add(1)

	return p.Place.Leader()
}

func waitingFollower(t *testing.T, leader string, timeout time.Duration) (*world, *watchedPlace) {
	t.Helper()

	w := newIdleWorld(t, proxy("demo"))
	w.place.Take(leader)
	w.options.HandOverTimeout = timeout
	w.build()

	place := &watchedPlace{Place: w.place}
	w.options.Elector.Place = place
	leasetest.Start(t, w.options.Elector)

	return w, place
}

func TestUnprocessedRequestWaitsForTheNextLeader(t *testing.T) {
	previous := newWorld(t, proxy("demo"))
	previous.stop()

	stopped := httptest.NewServer(previous.handler)
	defer stopped.Close()

	for name, tt := range map[string]struct{ leader, afterTimeout string }{
		"the leader has stopped its engine": {stopped.URL, "stopping"},
		"the leader has exited":             {"http://127.0.0.1:1", "no_leader"},
		"no leader is known":                {"", "no_leader"},
	} {
		t.Run(name, func(t *testing.T) {
			w, place := waitingFollower(t, tt.leader, time.Hour)
			replies := make(chan reply, 1)

			go func() { replies <- w.acquire(`{"count":2}`) }()

			eventually.Until(t, "the request is repeated or answered", func() bool { return place.lookups.Load() > 2 || len(replies) > 0 })
			w.place.GiveBack()

			if r := awaitReply(t, replies); r.code != http.StatusCreated || w.active() != 2 {
				t.Errorf("got %d %s, want two leases", r.code, r.text)
			}

			w, _ = waitingFollower(t, tt.leader, time.Millisecond)
			if r := w.acquire(`{}`); r.field(t, "error") != tt.afterTimeout {
				t.Errorf("without a next leader: got %d %s, want %s", r.code, r.text, tt.afterTimeout)
			}
		})
	}
}

func TestHandOverRepeatsNoRequestWithAnUnknownOutcome(t *testing.T) {
	var received atomic.Int32

	leader := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received.Add(1)

		_, _ = io.Copy(io.Discard, r.Body)

		panic(http.ErrAbortHandler)
	}))
	defer leader.Close()

	w, _ := waitingFollower(t, leader.URL, time.Second)
	if r := w.acquire(`{}`); r.field(t, "error") != "leader_lost" || received.Load() != 1 {
		t.Errorf("got %s after %d attempts, want leader_lost after one", r.text, received.Load())
	}
}

func TestDrainingReplicaClosesConnectionsWithAResponse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var draining atomic.Bool

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	served := make(chan error, 1)

	go func() {
		served <- server.Serve(ctx, l, http.NotFoundHandler(), slog.New(slog.DiscardHandler), draining.Load)
	}()

	for _, want := range []bool{true, false} {
		draining.Store(want)

		response, err := http.Get("http://" + l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}

		_ = response.Body.Close()

		if response.Close != want {
			t.Errorf("draining = %t, but Connection: close = %t", want, response.Close)
		}
	}

	cancel()

	if err := <-served; err != nil {
		t.Error(err)
	}
}
