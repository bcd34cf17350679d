package probe_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/proxies/probe"
)

// vendor is one host with many logins. It answers 429 beyond a number of concurrent requests.
type vendor struct {
	logins, limit int
	latency       time.Duration
	// exhausted logins always get a 429.
	exhausted map[string]bool

	mu                      sync.Mutex
	active, probes, refused int
}

func (v *vendor) probe(ctx context.Context, t probe.Target) probe.Result {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.probes++; v.active == v.limit || v.exhausted[t.UID] {
		v.refused++
		return probe.Result{Verdict: probe.RateLimited, Throttled: true}
	}
	v.active++
	v.mu.Unlock()
	select {
	case <-time.After(v.latency):
	case <-ctx.Done():
	}
	v.mu.Lock()
	v.active--
	return good
}

func (v *vendor) counts() (probes, refused int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.probes, v.refused
}

// run probes the logins in fake time. healthy counts those that have passed.
func (v *vendor) run(t *testing.T, test func(t *testing.T, healthy func() int)) {
	f := &fleet{}
	for i := range v.logins {
		f.targets = append(f.targets, target(fmt.Sprint(i), func(t *probe.Target) { t.External = true }))
	}
	synctest.Test(t, func(t *testing.T) {
		engine := probe.New(probe.Options{Targets: f.Targets, Report: f.Report, Probe: v.probe, Workers: v.logins, Tick: 100 * time.Millisecond, Refresh: time.Second})
		go engine.Run(t.Context())
		test(t, func() (n int) {
			for _, target := range f.targets {
				if got, _ := engine.Latest(target); got.Healthy {
					n++
				}
			}
			return n
		})
	})
}

func TestProbesStayWithinAVendorsConnectionLimit(t *testing.T) {
	v := &vendor{logins: 40, limit: 5, latency: time.Second}
	v.run(t, func(t *testing.T, healthy func() int) {
		if after(15 * time.Second); healthy() != 40 {
			t.Errorf("%d of 40 are healthy after 15 s", healthy())
		}
		after(5 * time.Minute)
		if probes, refused := v.counts(); refused > 0 || probes < 400 {
			t.Errorf("%d of %d probes were refused, want none of at least 400", refused, probes)
		}
	})
}

func TestProbesSlowDownAfterA429(t *testing.T) {
	v := &vendor{logins: 40, limit: 1, latency: time.Second}
	v.run(t, func(t *testing.T, healthy func() int) {
		if after(3 * time.Minute); healthy() != 40 {
			t.Errorf("%d of 40 are healthy after 3 minutes", healthy())
		}
		after(time.Hour)
		if probes, refused := v.counts(); refused*20 > probes {
			t.Errorf("%d of %d probes were refused, want at most 5%%", refused, probes)
		}
	})
}

func TestOneExhaustedLoginDoesNotSlowTheOthers(t *testing.T) {
	v := &vendor{logins: 20, limit: 5, latency: time.Second, exhausted: map[string]bool{"7": true}}
	v.run(t, func(t *testing.T, _ func() int) {
		after(10 * time.Minute)
		if probes, refused := v.counts(); probes-refused < 19*19 {
			t.Errorf("%d probes passed in 10 minutes, want about 20 of each login", probes-refused)
		}
	})
}

func TestFirstProbesOfALargeList(t *testing.T) {
	for latency, within := range map[time.Duration]time.Duration{time.Millisecond: 3 * time.Second, time.Second: 17 * time.Second} {
		v := &vendor{logins: 5000, limit: 5000, latency: latency}
		v.run(t, func(t *testing.T, healthy func() int) {
			if after(within); healthy() != 5000 {
				t.Errorf("at a latency of %s, %d of 5,000 are healthy after %s", latency, healthy(), within)
			}
		})
	}
}

func TestSlowRefreshesLeaveTimeForProbes(t *testing.T) {
	f := &fleet{probes: map[string]int{}, results: map[string]probe.Result{}}
	for i := range 2000 {
		f.targets = append(f.targets, target(fmt.Sprint(i), func(t *probe.Target) { t.Bulk = true }))
	}
	slowly := func(ctx context.Context) ([]probe.Target, error) {
		select {
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
		}
		return f.Targets(ctx)
	}
	synctest.Test(t, func(t *testing.T) {
		go probe.New(probe.Options{Targets: slowly, Report: f.Report, Probe: f.Probe, Tick: 100 * time.Millisecond, Refresh: time.Second}).Run(t.Context())
		after(7 * time.Second)
		f.set(func() {
			if len(f.probes) != len(f.targets) {
				t.Errorf("%d of %d targets were probed", len(f.probes), len(f.targets))
			}
		})
	})
}
