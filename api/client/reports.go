package client

import (
	"context"
	"sync"
	"time"
)

const (
	// maxReportTargets limits the targets tracked per lease. Reports on further targets are dropped.
	maxReportTargets = 8
	// reportTimeout is the timeout for sending one report.
	reportTimeout = 10 * time.Second
	// repeatWindow is how long repeats of a result are suppressed, so that concurrent requests that hit the
	// same ban report it once.
	repeatWindow = 10 * time.Second
)

// reporter sends the results that Lease.Transport observes, such as bans, to the API in the background. At most
// one report per target (the crawled host) is in flight.
type reporter struct {
	lease *Lease
	// ctx cancels reports in progress.
	ctx    context.Context
	cancel context.CancelFunc
	sent   sync.WaitGroup

	mu      sync.Mutex
	targets map[string]*targetState
	// trialDecided is set once the API has the result of this lease's trial. A trial is the first lease after a
	// ban's cooldown, and shows whether the ban is over. One result is enough, so later OK results are not sent.
	trialDecided bool
	closed       bool
}

// targetState is the reporting state of one target.
type targetState struct {
	result Result
	at     time.Time
	// running is set while a report is being sent. next is the latest report that arrived meanwhile, or nil.
	running bool
	next    *Report
}

func newReporter(l *Lease) *reporter {
	ctx, cancel := context.WithCancel(context.Background())
	return &reporter{lease: l, ctx: ctx, cancel: cancel, targets: map[string]*targetState{}}
}

// enqueue sends a report in the background, unless it is redundant or maxReportTargets is reached.
func (r *reporter) enqueue(report Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.targets[report.Target]
	switch {
	case r.closed, report.Result == OK && r.trialDecided:
		return
	case t == nil:
		if r.pruneTargets(); len(r.targets) >= maxReportTargets {
			return
		}
		t = &targetState{}
		r.targets[report.Target] = t
	case t.result == report.Result && time.Since(t.at) < repeatWindow:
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

// pruneTargets drops the targets that have no report in flight and whose repeatWindow has elapsed.
func (r *reporter) pruneTargets() {
	for name, t := range r.targets {
		if !t.running && time.Since(t.at) >= repeatWindow {
			delete(r.targets, name)
		}
	}
}

// send sends report, and then each report that is queued in t.next, until none is left.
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

// recordSent records whether report was delivered, and returns the next queued report for the target, or nil.
func (r *reporter) recordSent(t *targetState, report Report, delivered bool) *Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := t.next
	t.next, t.running = nil, next != nil
	switch {
	case delivered && report.Result == Unreachable: // says nothing about a ban, so trialDecided is unchanged
	case delivered:
		// Only a result for the host that the lease was acquired for decides the trial. An empty Target means
		// that host.
		r.trialDecided = r.trialDecided || report.Target == "" || report.Target == r.lease.host()
	case next == nil:
		t.result = "" // delivery failed, so do not suppress the next report of this result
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
