//go:build soak

package gateway

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"k8s.io/utils/clock"
)

// Three crawlers with 32, 4 and 1 connections share a limit through two gateways.
func TestSoakCrawlersShareASitesRateTimed(t *testing.T) {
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

// Two crawlers with 8 and 1 connections at each of two gateways share a limit while the API is unavailable.
func TestSoakCrawlersShareASitesRateDuringAnOutageTimed(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct {
		perMinute int
		outage    time.Duration
		// least is the gateways' 80 % of the limit, less the pause with which an outage begins.
		least int
	}{{600, 30 * time.Second, 200}, {10, 70 * time.Second, 8}} {
		t.Run(fmt.Sprint(tt.perMinute), func(t *testing.T) {
			w := newTestEnvWith(t, fmt.Sprintf("targets: [{target: shop.example, perMinute: %d}]", tt.perMinute), func(o *Options) { o.Clock = clock.RealClock{} })
			var mu sync.Mutex
			var log []time.Time
			var paths []string
			w.add("a", serve(t, func(_ http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				if r.Host == "shop.example" {
					log, paths = append(log, time.Now()), append(paths, r.URL.Path)
				}
			}).URL, 100)
			gateways := []*linked{w.link(), w.link()}
			ctx, cancel := context.WithCancel(t.Context())
			var crawlers sync.WaitGroup
			for _, g := range gateways {
				for token, connections := range map[string]int{"crawler-token": 8, "operator-token": 1} {
					g.expect("any:"+token, "http://free.example/", "")
					for range connections {
						crawlers.Go(func() {
							for ctx.Err() == nil {
								g.do("any:"+token, http.MethodGet, shop+token, "\r\n")
							}
						})
					}
				}
			}
			time.Sleep(8 * time.Second)
			for _, g := range gateways {
				g.cut.Store(true)
			}
			cut := time.Now()
			time.Sleep(tt.outage)
			cancel()
			crawlers.Wait()

			shares := map[string]int{}
			for i, at := range log {
				if at.After(cut) && at.Before(cut.Add(tt.outage)) {
					shares[paths[i]]++
				}
				if i >= tt.perMinute && at.Sub(log[i-tt.perMinute]) < 59*time.Second {
					t.Errorf("request %d exceeds the limit", i+1)
				}
			}
			many, one := shares["/crawler-token"], shares["/operator-token"]
			t.Logf("in an outage of %s, %d requests with 8 connections and %d with 1", tt.outage, many, one)
			if many+one < tt.least || min(many, one) < (many+one)/3 {
				t.Errorf("want at least %d requests, and a third of them for each crawler", tt.least)
			}
		})
	}
}
