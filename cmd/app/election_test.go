package app

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// leaseServer is a Kubernetes API that stores one Lease.
type leaseServer struct {
	mu          sync.Mutex
	body        []byte
	contentType string
}

// candidate is a starter with its own connection to the server.
type candidate struct {
	server  *leaseServer
	delay   atomic.Int64
	working atomic.Bool
	stop    context.CancelFunc
}

func (c *candidate) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(c.delay.Load())):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}

	s := c.server
	s.mu.Lock()
	defer s.mu.Unlock()

	if r.Method != http.MethodGet {
		s.body, _ = io.ReadAll(r.Body) // it is in memory
		s.contentType = r.Header.Get("Content-Type")
	}

	status := http.StatusOK
	if s.body == nil {
		status = http.StatusNotFound
	}

	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {s.contentType}}, Body: io.NopCloser(bytes.NewReader(s.body))}, nil
}

// campaign runs the election as the manager does, whose controllers work until OnStoppedLeading.
func campaign(t *testing.T, server *leaseServer) *candidate {
	c := &candidate{server: server}
	o := manager.Options{LeaderElectionNamespace: "default", LeaderElectionID: "starter"}

	if err := configureElection(&o, &rest.Config{Host: "http://127.0.0.1", Transport: c}); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	c.stop = cancel

	var running sync.WaitGroup

	t.Cleanup(running.Wait)
	running.Go(func() {
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: o.LeaderElectionResourceLockInterface, ReleaseOnCancel: true,
			LeaseDuration: *o.LeaseDuration, RenewDeadline: *o.RenewDeadline, RetryPeriod: *o.RetryPeriod,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(context.Context) { c.working.Store(true) },
				OnStoppedLeading: func() { c.working.Store(false) },
			},
		})
	})
	synctest.Wait()

	return c
}

func TestStarterElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &leaseServer{}
		first := campaign(t, server)
		second := campaign(t, server)

		for _, delay := range []time.Duration{10 * time.Second, time.Hour} {
			first.delay.Store(int64(delay))
			time.Sleep(time.Minute)
			first.delay.Store(0)
			time.Sleep(time.Minute)

			if !first.working.Load() || second.working.Load() {
				t.Fatalf("the leader changed after a minute in which requests took %s", delay)
			}
		}

		first.delay.Store(int64(time.Hour))

		for began := time.Now(); !second.working.Load(); time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > 130*time.Second {
				t.Fatal("no takeover 130 s after the leader lost its connection")
			}
		}

		if first.working.Load() {
			t.Error("two leaders are working")
		}

		third := campaign(t, server)
		second.stop()
		time.Sleep(5 * time.Second)

		if !third.working.Load() {
			t.Error("no handover 5 s after a graceful stop")
		}
	})
}

func TestARestartedStarterContinuesAtOnce(t *testing.T) {
	t.Setenv("FAIRLEAD_POD_UID", "one-pod")

	synctest.Test(t, func(t *testing.T) {
		server := &leaseServer{}
		crashed := campaign(t, server)
		crashed.delay.Store(int64(time.Hour))

		if restarted := campaign(t, server); !restarted.working.Load() {
			t.Error("the new container waits for the Lease of its own pod")
		}
	})
}
