//go:build soak

package pacing

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"
)

func TestSoakWaitingRequestsDelayNoOtherSiteTimed(t *testing.T) {
	const waiting = 4000

	p := NewPacer(false)
	r := TurnRequest{Host: "paused.example", Client: "crawler", Group: "*", Timeout: time.Minute, PauseSite: true}

	for i := range 10 {
		r.Candidates = append(r.Candidates, Candidate{Proxy: fmt.Sprint(i), Capacity: 100})
	}

	turn, _ := p.TryTake(&r, r.Candidates[0])
	turn.Observe(Attempt{Outcome: Outcome{Status: http.StatusTooManyRequests, Wait: 110 * time.Second}, NoControl: true})

	var all sync.WaitGroup
	defer all.Wait()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	for i := range waiting {
		all.Go(func() {
			time.Sleep(time.Second * time.Duration(i) / waiting)

			request := r
			for since := time.Now(); ctx.Err() == nil; request.Waited = time.Since(since) {
				p.Wait(ctx, request)
			}
		})
	}

	time.Sleep(2 * time.Second)

	var delays []time.Duration

	for started := time.Now(); time.Since(started) < 3*time.Second; time.Sleep(10 * time.Millisecond) {
		sent := time.Now()

		visit(p, "other.example", http.StatusOK, 0)

		delays = append(delays, time.Since(sent))
	}

	slices.Sort(delays)

	median := delays[len(delays)/2]
	t.Logf("median delay: %s", median)

	if median > time.Millisecond {
		t.Errorf("median delay of another site = %s, want at most 1ms", median)
	}
}
