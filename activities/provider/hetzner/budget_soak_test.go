//go:build soak

package hetzner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	fake "example.com/fairlead/deploy/local/fakes/hetzner"
)

// The calls are those of the Proxy workflow and the sweep. The pacer alone would keep any load within the limit, so
// the test also requires that the work is done on time.
func TestSoakTwoHundredProxiesRotateHourlyWithinTheRateLimit(t *testing.T) {
	const proxies = 200
	inWorld(t, fake.Options{}, func(w world) {
		hour := func(what string, allowed time.Duration, work func(i int)) {
			before, start := w.requests(), time.Now()
			var all sync.WaitGroup
			for i := range proxies {
				all.Go(func() {
					work(i)
					if took := time.Since(start); took > allowed {
						w.t.Errorf("%s: proxy %d finished after %s, want at most %s", what, i, took, allowed)
					}
				})
			}
			for minute := 1; minute <= 60; minute++ {
				w.sweep()
				<-time.After(time.Until(start.Add(time.Duration(minute) * time.Minute)))
			}
			used := w.requests() - before
			all.Wait()
			if w.t.Logf("%s: %d requests", what, used); used > 3600 {
				w.t.Errorf("%s: %d requests in an hour, want at most 3600", what, used)
			}
		}
		hour("create at once", 20*time.Minute, func(i int) { w.provision(request(fmt.Sprint(i), 1)) })
		hour("replace each", 61*time.Minute, func(i int) {
			<-time.After(time.Duration(i) * time.Hour / proxies)
			req := request(fmt.Sprint(i), 2)
			w.retire(req.ID, w.DeleteRetaining)
			w.provision(req)
		})
		if n := len(w.cloud.Resources()); n != proxies+1 {
			w.t.Errorf("%d resources, want the servers and a firewall", n)
		}
		hour("delete at once", 45*time.Minute, func(i int) { w.retire(request(fmt.Sprint(i), 2).ID, w.Delete) })
		w.has("")
	})
}

func (w world) requests() (n int) {
	for _, calls := range w.cloud.Calls() {
		n += calls
	}
	return n
}

func (w world) sweep() {
	ctx, cancel := context.WithTimeout(w.t.Context(), 15*time.Second)
	defer cancel()
	if status := w.Check(ctx)[0]; !status.Ready {
		w.t.Errorf("Check = %+v", status)
	}
	_, listErr := w.List(w.t.Context())
	_, err := w.Leftovers(w.t.Context())
	if err := errors.Join(listErr, err); err != nil {
		w.t.Error(err)
	}
}

func (w world) provision(req provider.Request) {
	var inst provider.Instance
	w.until(func(ctx context.Context) bool {
		err := w.Prepare(ctx, req)
		if err == nil {
			inst, err = w.Create(ctx, req)
		}
		return err == nil
	})
	w.until(func(ctx context.Context) bool {
		if inst.State != provider.Running {
			inst, _ = w.Get(ctx, req.ID)
		}
		return inst.State == provider.Running
	})
}

func (w world) retire(id provider.ID, remove func(context.Context, provider.ID) error) {
	w.until(func(ctx context.Context) bool { return remove(ctx, id) == nil })
	for range 2 {
		w.until(func(ctx context.Context) bool {
			_, err := w.Get(ctx, id)
			return errors.Is(err, provider.ErrNotFound)
		})
	}
}

// until repeats an attempt of at most a minute, as an activity does.
func (w world) until(attempt func(context.Context) bool) {
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, 15*time.Second) {
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		done := attempt(ctx)
		cancel()
		if done {
			return
		}
		<-time.After(pause)
	}
}
