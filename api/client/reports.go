package client

import (
	"context"
	"sync"
	"time"
)

const (
	// maxReporting limits the targets tracked per lease. Reports on further targets are dropped.
	maxReporting = 8
	// reportTimeout is the timeout for sending one report.
	reportTimeout = 10 * time.Second
	// burst is how long repeats of a result are suppressed, so that concurrent requests that hit one
	// ban report it once.
	burst = 10 * time.Second
)

// reporter sends the reports of a Transport in the background, one per target at a time.
type reporter struct {
	lease *Lease
	// ctx cancels reports in progress.
	ctx    context.Context
	cancel context.CancelFunc
	sent   sync.WaitGroup

	mu      sync.Mutex
	targets map[string]*targetState
	// decided is set once the lease's own target was reported on, which settles a trial.
	decided bool
	closed  bool
}

// targetState is the reporting state of one target.
type targetState struct {
	result Result
	at     time.Time
	// running is set while a report is in progress. next, if set, is sent after it.
	running bool
	next    *Report
}

func newReporter(l *Lease) *reporter {
	ctx, cancel := context.WithCancel(context.Background())
	return &reporter{lease: l, ctx: ctx, cancel: cancel, targets: map[string]*targetState{}}
}

// enqueue queues a report unless it is a repeat.
func (r *reporter) enqueue(report Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.targets[report.Target]
	switch {
	case r.closed, report.Result == OK && r.decided:
		return
	case t == nil:
		if r.pruneTargets(); len(r.targets) >= maxReporting {
			return
		}
		t = &targetState{}
		r.targets[report.Target] = t
	case t.result == report.Result && time.Since(t.at) < burst:
		return
	}
	t.result, t.at = report.Result, time.Now()
	if t.running {
		t.next = &report
		return
	}
	t.running = true
	r.sent.Go(func() { r.send(t, report) })
}

// pruneTargets drops the targets whose bursts are over.
func (r *reporter) pruneTargets() {
	for name, t := range r.targets {
		if !t.running && time.Since(t.at) >= burst {
			delete(r.targets, name)
		}
	}
}

// send sends report, then any that were queued meanwhile.
func (r *reporter) send(t *targetState, report Report) {
	for next := &report; next != nil; {
		ctx, cancel := context.WithTimeout(r.ctx, reportTimeout)
		err := r.lease.Report(ctx, *next)
		cancel()
		if err != nil {
			r.lease.client.options.Log.WarnContext(r.ctx, "reporting failed", "lease", r.lease, "target", next.Target, "result", string(next.Result), "error", err)
		}
		next = r.recordSent(t, *next, err == nil)
	}
}

// recordSent records the outcome of sending report and returns the next one.
func (r *reporter) recordSent(t *targetState, report Report, done bool) *Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := t.next
	t.next, t.running = nil, next != nil
	switch {
	case done && report.Result == Unreachable: // does not decide a trial
	case done:
		// Results for other hosts do not settle the trial.
		r.decided = r.decided || report.Target == "" || report.Target == r.lease.host()
	case next == nil:
		t.result = "" // report it again with the next response
	}
	return next
}

// finish rejects new reports and waits for pending ones until ctx is canceled.
func (r *reporter) finish(ctx context.Context) {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	stop := context.AfterFunc(ctx, r.cancel)
	defer stop()
	r.sent.Wait()
	r.cancel()
}
