//go:build soak

package gateway

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"k8s.io/utils/clock"
)

// Three crawlers with 32, 4 and 1 connections share a limit through two gateways.
func TestSoakCrawlersShareASitesRate(t *testing.T) {
	const perMinute, duration = 120, time.Minute
	w := newTestEnvWith(t, "targets: [{target: shop.example, perMinute: 120}]", func(o *Options) {
		o.Clock, o.Wait = clock.RealClock{}, 10*time.Second
	})
	ctx, cancel := context.WithTimeout(t.Context(), duration)
	defer cancel()
	var mu sync.Mutex
	var log []time.Time
	shares := map[string]int{}
	for _, name := range []string{"a", "b", "c"} {
		w.add(name, serve(t, func(_ http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() == nil {
				log = append(log, time.Now())
				shares[r.URL.Path]++
			}
		}).URL, 10)
	}
	second := w.replica(func(*Options) {})
	var crawlers sync.WaitGroup
	for token, connections := range map[string]int{"crawler-token": 32, "operator-token": 4, "limited-token": 1} {
		for i := range connections {
			crawlers.Go(func() {
				for ctx.Err() == nil {
					[]*testEnv{w, second}[i%2].do("any:"+token, http.MethodGet, shop+token, "\r\n")
				}
			})
		}
	}
	crawlers.Wait()
	most := 0
	for first, last := 0, 0; last < len(log); last++ {
		for log[last].Sub(log[first]) > 10*time.Second {
			first++
		}
		most = max(most, last-first+1)
	}
	t.Logf("%d requests, at most %d in 10 s, by crawler: %v", len(log), most, shares)
	if most > 22 || len(log) < perMinute*9/10 || len(shares) != 3 {
		t.Error("want at most 22 requests in 10 s, and 90 % of the limit from three crawlers")
	}
	for crawler, n := range shares {
		if n < len(log)/4 {
			t.Errorf("%s got %d requests, want at least a quarter", crawler, n)
		}
	}
}
