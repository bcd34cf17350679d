package gateway

import (
	"cmp"
	"context"
	"slices"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

// run carries out the steps that retry.Next decides, until the request ends. Its error is for the client if neither x.final
// nor x.fallback is then set.
func (x *exchange) run(ctx context.Context) error {
	// changed is the attempt that the next step follows from, if it had a proxy.
	var changed *response

	for {
		step := retry.Next(&x.facts, x.attempts, time.Now())
		x.gaveUp = x.gaveUp || step.Reason == retry.ReasonRefusalStands || step.Reason == retry.ReasonOutOfTime
		x.retryAfter = cmp.Or(step.RetryAfter, x.retryAfter)

		// The slot stays occupied while a vendor's limit is waited out, so that no other request meets that limit meanwhile.
		if step.Reason != retry.ReasonVendorFull {
			x.release(ctx, changed, step.Action)
		}

		switch step.Action {
		case retry.Deliver:
			return nil
		case retry.Fail:
			return x.finalError(x.noSlot)
		case retry.Control:
			x.compareWithControl(ctx, changed)
		case retry.Send:
			wanted := x.pause(ctx, changed, &step)
			x.release(ctx, changed, step.Action)
			changed = x.start(ctx, &step, wanted)
		case retry.Await:
			var err error
			if changed, err = x.await(ctx); err != nil {
				return err
			}
		}
	}
}

// end records how the attempt r has ended.
func (x *exchange) end(r *response, result retry.Result) {
	r.state.Result = result
	x.update(r)
}

// update records a change of r.state.
func (x *exchange) update(r *response) { x.attempts = x.attempts.With(&r.state) }

// release frees what an attempt that has ended does not need for the next action. It does nothing if r is nil, is still
// running, or has been released.
func (x *exchange) release(ctx context.Context, r *response, next retry.Action) {
	if r == nil || r.state.Result == retry.Running || r.finished || r == x.fallback {
		return
	}

	switch {
	case r.state.Result == retry.Served:
		x.final = r
	case !r.deliverable:
		x.finish(ctx, r)
	default:
		x.storeFallback(ctx, r, next)
	}
}

// storeFallback makes r the response for the client if no retry succeeds, unless it is a proxy's and would replace the
// target's.
func (x *exchange) storeFallback(ctx context.Context, r *response, next retry.Action) {
	if x.fallback != nil && r.isProxyPage() && !x.fallback.isProxyPage() {
		x.finish(ctx, r)
		return
	}

	x.finish(ctx, x.fallback)
	x.fallback = r

	if next == retry.Deliver || next == retry.Fail {
		return
	}

	// Buffering the response frees its slot for other requests, unless it is too large or too slow.
	r.body.Peek(maxSetAside, setAsideWait)

	switch {
	case r.body.Complete():
		x.finish(ctx, r)

	// The next attempt may need this very slot. The refusal is requested again if need be.
	case r.state.Result == retry.Refused && next != retry.Await:
		x.dropFallback(ctx)
	}
}

func (x *exchange) dropFallback(ctx context.Context) {
	x.finish(ctx, x.fallback)
	x.fallback = nil
}

// pause waits as long as a step says after the attempt r, which may be nil. It reports whether the client still wants
// a response.
func (x *exchange) pause(ctx context.Context, r *response, step *retry.Step) (wanted bool) {
	if r == nil || r.state.Result == retry.Running {
		return true
	}

	if step.Where.ReportExit {
		x.report(ctx, r.Slot, client.Report{Result: resultToReport(r.state.Refusal.Outcome), RetryAfter: r.state.Refusal.Wait})
	}

	// A request that was sent has just had its client checked, by await.
	wanted = ctx.Err() == nil && (r.state.Progress != retry.NotSent && r.state.Result != retry.Refused || x.sleep(ctx, step.After))

	switch step.Reason {
	case retry.ReasonVendorFull:
		x.waited = time.Since(x.facts.Arrived)
		x.saturated = x.waited
	case retry.ReasonRefused:
		x.countWait(WaitSite, step.After)
		x.waited = time.Since(x.facts.Arrived)
	case retry.ReasonNextPool:
		x.inquiry = pacing.Inquiry{}
	}

	return wanted
}

// start gets a proxy for a step, and sends the request. It returns nil if the attempt has ended without a slot.
func (x *exchange) start(ctx context.Context, step *retry.Step, wanted bool) *response {
	withoutProxy := retry.Attempt{Number: len(x.attempts), Result: retry.NoProxy}

	var a attempt

	x.noSlot = nil
	if wanted {
		a, x.noSlot = x.next(ctx, &step.Where, len(x.pending) > 0)
	}

	if !wanted || x.noSlot != nil {
		x.attempts = x.attempts.With(&withoutProxy)
		return nil
	}

	r := x.newResponse(a)
	r.state.Last = step.Last
	r.state.Repeat = a.Proxy.UID == step.Where.Dropped
	r.state.Excluded = slices.Contains(step.Where.Exclude, a.Proxy.UID)

	switch {
	case x.failIfSameLogin(r):
	case x.leavesAddress(a):
		x.noSlot = limitedBySite(x.target.host, 0)
		x.attempts = x.attempts.With(&withoutProxy)
	default:
		x.update(r)
		x.send(ctx, r, true)

		return r
	}

	x.slots.Put(a.Slot, slots.Result{})
	x.pacing.cancel(ctx, a.turn)
	r.finished = true

	return r
}

func (x *exchange) newResponse(a attempt) *response {
	r := &x.first
	if len(x.attempts) > 0 {
		r = new(response)
	}

	r.attempt = a
	r.exit = x.exitFor(a)
	r.state = retry.Attempt{Number: len(x.attempts), Slot: a.Slot, Detour: a.detour, PerProxy: a.PerProxy}

	return r
}

// finish frees the connection of r and its slot (the lease on the proxy). It does nothing if r is nil.
func (x *exchange) finish(ctx context.Context, r *response) {
	if r == nil || r.finished {
		return
	}

	r.finished = true
	if r.dialed != nil {
		r.cancelDial()
		<-r.dialed //nolint:errcheck // the dial was just canceled
	}

	if r.conn != nil && r.poolable && r.body.Complete() && !r.head.Close && x.uploaded() {
		x.pool.Put(r.conn)
		r.conn = nil
	}
	x.closeUpstream(r)
	x.rotateIfFailed(r)
	r.outcome.Host = x.target.host
	r.outcome.Complete = r.head.Status != 0 && r.body.Complete() && !r.isProxyPage()
	x.slots.Put(r.Slot, r.outcome)
	x.endTurn(ctx, r)
	x.recordRequest(r)
}

func (x *exchange) closeUpstream(r *response) {
	if r.conn != nil {
		x.pool.Discard(r.conn)
		r.conn = nil
	}
}

func (x *exchange) dropPending(ctx context.Context) {
	for _, r := range x.pending {
		x.finish(ctx, r)
	}
	x.pending = nil
}

func (x *exchange) cleanUp(ctx context.Context) {
	x.dropPending(ctx)
	x.finish(ctx, x.fallback)
	x.finish(ctx, x.final)
	x.stopUpload()
}
