package main

import (
	"context"
	"fmt"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

// outage is a fault injected into a whole component.
type outage string

const (
	killWorker    outage = "the worker is killed"
	killStarter   outage = "the starter is killed"
	secondStarter outage = "a second starter runs temporarily"
	killAPIServer outage = "the API server and etcd are killed"
	killTemporal  outage = "the Temporal server is killed"
)

// scheduledOutage is an outage and its delay after the previous one.
type scheduledOutage struct {
	after  time.Duration
	outage outage
	// duration is how long a killed server stays down. For secondStarter, the additional starter runs for five
	// times this duration.
	duration time.Duration
}

// firstOutages are injected in quick succession at the start of every run, so that even a short run has every
// kind of outage. Later outages are further apart, so that most interrupted work finishes before the next one.
var firstOutages = []outage{killWorker, secondStarter, killAPIServer, killStarter, killTemporal, killWorker}

var laterOutages = []weighted[outage]{{50, killWorker}, {18, killStarter}, {18, secondStarter}, {8, killAPIServer}, {6, killTemporal}}

// nthOutage draws the nth outage, counted from 0.
func nthOutage(seed uint64, n int) scheduledOutage {
	d := harness.NewDice(seed, "blow", n)
	o := scheduledOutage{duration: d.Between(0, 3*time.Second)}
	if n < len(firstOutages) {
		o.after, o.outage = d.Between(3*time.Second, 7*time.Second), firstOutages[n]
	} else {
		o.after, o.outage = d.Between(10*time.Second, 35*time.Second), draw(d, laterOutages)
	}
	return o
}

// injectOutages injects firstOutages, and then further outages until all lifecycles have started. A lifecycle is
// one test case, which takes a Proxy from creation to deletion.
func (r *run) injectOutages(ctx context.Context) error {
	for n := 0; ; n++ {
		o := nthOutage(r.seed, n)
		if sleep(ctx, o.after) != nil || n >= len(firstOutages) && r.progress.counted(lifecyclesStarted) == r.lifecycles {
			return nil
		}
		r.progress.event(string(o.outage))
		r.progress.printf("%s", o.outage)
		if err := r.injectOutage(ctx, o); err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s: %w", o.outage, err)
		}
	}
}

func (r *run) injectOutage(ctx context.Context, o scheduledOutage) error {
	switch o.outage {
	case killWorker:
		r.worker.Kill()
	case killStarter:
		r.starter.Kill()
	case secondStarter:
		return r.runSecondStarter(ctx, 5*o.duration)
	case killAPIServer:
		return r.stack.api.crash(ctx, o.duration)
	case killTemporal:
		return r.stack.temporal.crash(ctx, o.duration)
	}
	return nil
}

// runSecondStarter runs an additional starter for a while and then kills it.
func (r *run) runSecondStarter(ctx context.Context, duration time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	p, err := startProgram(limited, r.dir, "second-starter", roleStarter, r.role)
	if err != nil {
		return err
	}
	<-p.done
	return nil
}
