package proxy

import (
	"time"

	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// drain waits until an instance has no more leases. If the leases cannot be queried, it waits for the drain
// timeout.
func (r *run) drain(ctx workflow.Context, s Step) error {
	since := workflow.Now(ctx)
	if d := r.state.Drain; d != nil && d.Incarnation == s.Entry.Incarnation && !d.Since.IsZero() {
		since = d.Since
	}
	r.state.Drain = &DrainWait{Incarnation: s.Entry.Incarnation, Since: since, Until: s.Until}
	in := wire.DrainInput{Proxy: r.proxy, Incarnation: s.Entry.Incarnation, WaitingSince: workflow.Now(ctx)}
	wait, cancel := workflow.WithCancel(ctx)
	future := loop.Poll[struct{}](withDrainOptions(wait, s.Until.Sub(workflow.Now(ctx))), wire.ActivityDrained, in, in.WaitingSince)
	r.awaitOrCancel(wait, future, cancel)
	err := future.Get(wait, nil)
	switch {
	case err == nil:
		r.state.Drain.Done = true
		return nil
	case ctx.Err() != nil || temporal.IsCanceledError(err):
		return ctx.Err()
	}
	return r.sleepUntil(ctx, s.Until, "wait for the drain timeout")
}

// bansWindow limits how long the query for ban reports is retried, for example while the API is unavailable or
// still has the proxy's previous address.
const bansWindow = 5 * time.Minute

// countBans queries the API for the number of ban reports about the proxy's address, and gives up after
// bansWindow. A signal can interrupt the query. The workflow then reads the Proxy again and repeats the query.
func (r *run) countBans(ctx workflow.Context) error {
	sus, now := r.state.Suspicion, workflow.Now(ctx)
	if sus.Until.IsZero() {
		sus.Until = now.Add(bansWindow)
	}
	sus.Again = false
	at := wire.Endpoint{Host: r.state.Stored.Host, Port: r.state.Stored.Port}
	in := wire.BansInput{Proxy: r.proxy, Address: at}
	wait, cancel := workflow.WithCancel(ctx)
	future := workflow.ExecuteActivity(withBansOptions(wait, at, sus.Until.Sub(now)), wire.ActivityBans, in)
	r.awaitOrCancel(wait, future, cancel)
	var bans wire.Bans
	err := future.Get(wait, &bans)
	if ctx.Err() != nil || temporal.IsCanceledError(err) {
		return ctx.Err()
	}
	if err != nil {
		workflow.GetLogger(ctx).Warn("cannot count ban reports; retrying after the next report", "error", err)
	}
	sus.Targets, sus.Inherited = bans.Targets, bans.Inherited
	r.state.recordBans(bans.Count)
	return nil
}

// requestNewAddress requests a new instance for a proxy whose address is banned. It writes the ban to the Proxy's
// replace annotation, so that the request is not lost if this workflow ends. The next reconcile reads the
// annotation and treats it like any other replacement request.
func (r *run) requestNewAddress(ctx workflow.Context, s Step) error {
	in := wire.ReplaceInput{Proxy: r.proxy, Value: s.Value}
	wait, cancel := workflow.WithCancel(ctx)
	future := workflow.ExecuteActivity(withObjectOptions(wait, "request a new address for "+r.proxy.String()), wire.ActivityReplace, in)
	r.awaitOrCancel(wait, future, cancel)
	switch err := future.Get(wait, nil); {
	case temporal.IsCanceledError(err):
		return ctx.Err()
	case err != nil:
		return r.reclaim(ctx, err)
	}
	r.state.Suspicion, r.dirty = nil, true
	return nil
}

// sleepUntil waits until the given time or a relevant signal.
func (r *run) sleepUntil(ctx workflow.Context, until time.Time, summary string) error {
	wait, cancel := workflow.WithCancel(ctx)
	timer := workflow.NewTimerWithOptions(wait, until.Sub(workflow.Now(ctx)), workflow.TimerOptions{Summary: summary})
	r.awaitOrCancel(wait, timer, cancel)
	return ctx.Err()
}
