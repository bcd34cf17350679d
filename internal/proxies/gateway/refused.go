package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

// maxAccountWait is how long the wait of a signed-in request keeps others off its address.
const maxAccountWait = 4 * time.Second

// handleRefusal has the pacer judge a refusal, and carries out the verdict.
func (x *exchange) handleRefusal(ctx context.Context, r *response, o pacing.Outcome) {
	o.Wait = x.credibleWait(o)
	c := x.usableControl()
	v := x.judgeRefusal(ctx, r, o, c)

	x.refusedBy = r.Proxy.UID
	x.repeats++
	x.attempts--
	r.poolable = r.poolable && !r.Proxy.Rotating

	// The next attempt may need the response's slot. One that is too large to set aside is requested again if need be.
	x.needsAttempt = v.Action != pacing.Deliver || x.fallsBack(r, v)

	if r.head.Status == 0 {
		x.finish(ctx, r)
	} else {
		x.storeFallback(ctx, r)
	}

	if x.needsAttempt && !r.finished {
		x.dropFallback(ctx)
	}

	if v.Action == pacing.Control {
		x.dropPending(ctx)
		v = x.sendControl(ctx, c, r)
		x.inquiry = v.Inquiry
	}

	x.verdict = v
	x.planRetry(ctx, r, o, v)
	x.waited = time.Since(x.arrived)

	// The idle timeout starts again with the next attempt.
	if len(x.pending) == 0 {
		x.lastProgress.Store(0)
	}
}

// judgeRefusal combines the decision of pacing.HoldMemory with the pacer's verdict. c may be nil.
func (x *exchange) judgeRefusal(ctx context.Context, r *response, o pacing.Outcome, c *control) pacing.Verdict {
	x.held.Comparable = c != nil
	x.held.Redirected = x.afterRedirect

	d, evidence := x.recordRefusal(r, o)
	noRetry := evidence.Final || x.lastTry || !x.mayRepeatRefused(o)

	if d.Reason != pacing.HoldClosed {
		return x.observe(ctx, r, pacing.Attempt{Outcome: o, NoControl: c == nil, NoRetry: noRetry, Evidence: evidence})
	}

	x.pacing.end(ctx, r.turn, pacing.Attempt{Evidence: pacing.Evidence{Closed: o}})
	r.turn = grantedTurn{}
	r.result = traffic.HTTPError

	if d.Attempts == 1 || noRetry {
		return pacing.Verdict{Concern: pacing.Page}
	}

	return pacing.Verdict{Action: pacing.Retry, After: d.For}
}

// handleClose treats a connection that closed without a response, or that a proxy could not open, as a refusal. It reports
// whether it did. One such connection is probably its proxy's fault. Several, to a site that has worked, may pass.
func (x *exchange) handleClose(ctx context.Context, r *response) bool {
	o := pacing.Outcome{Status: pacing.StatusClosed}
	x.drops++

	switch {
	case x.inPlainMode():
		return false
	case x.control:
		x.verdict = x.observe(ctx, r, pacing.Attempt{Outcome: o})
		x.finish(ctx, r)
	case x.opaque || x.drops < maxAttempts-1 && x.held.Refusals == 0 || x.lastTry || !x.movable() || !x.siteWorks():
		return false
	default:
		// The earlier proxies were not at fault either.
		x.tried = nil
		x.suspects = nil
		r.head = http1.Head{}
		r.poolable = false
		x.handleRefusal(ctx, r, o)
	}

	return true
}

// couldNotConnect reports whether err is a proxy's answer that it cannot reach the target now.
func couldNotConnect(err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)

	return ok && refused.Head.Status >= http.StatusBadGateway
}

// planRetry sets x.needsAttempt, and returns once that attempt may wait for its turn.
func (x *exchange) planRetry(ctx context.Context, r *response, o pacing.Outcome, v pacing.Verdict) {
	if x.tiedToAddress() {
		v.After = max(v.After, o.Wait)
	}

	if o.Wait == 0 {
		v.After = max(min(v.After, x.holdLeft(), x.maxWait()-time.Since(x.arrived)-roundPause), 0)
	}

	switch {
	case x.fallsBack(r, v):
		x.markTried(r.attempt, client.MovedCooldown)
		x.markTried(r.attempt, client.MovedCooldown) // a pool is left after two attempts
		x.inquiry = pacing.Inquiry{}
		x.poolsLeft++
		x.needsAttempt = true
	case v.Action != pacing.Deliver && time.Since(x.arrived)+v.After < x.maxWait():
		x.chooseAddress(ctx, r, o, v)
		x.needsAttempt = x.sleep(ctx, v.After)
		x.countWait(WaitSite, v.After)
	default:
		if v.Action != pacing.Deliver {
			x.retryAfter = max(v.After, time.Second)
		}

		x.lastTry = true
		x.needsAttempt = x.fallback == nil
	}
}

func (x *exchange) dropFallback(ctx context.Context) {
	x.finish(ctx, x.fallback)
	x.fallback = nil
}

// leavesAddress reports whether a would repeat a signed-in request from a second address, because its session has moved
// since the refusal. It then returns the slot and the turn.
func (x *exchange) leavesAddress(ctx context.Context, a attempt) bool {
	if x.refusedBy == "" || x.refusedBy == a.Proxy.UID || !x.tiedToAddress() {
		return false
	}

	x.slots.AnnounceMove(x.slotRequest(), a.Slot, a.Moved)
	x.slots.Put(a.Slot, slots.Result{})
	x.pacing.cancel(ctx, a.turn)
	x.moved = ""

	return true
}

// mayRepeatRefused reports whether the request may be sent again after the refusal o. A 429, or a 403 that asks for
// a wait, says that the site has not carried it out.
func (x *exchange) mayRepeatRefused(o pacing.Outcome) bool {
	return x.repeatable() || x.stream == nil && o.Explicit() && o.Status/100 == 4
}

// fallsBack reports whether a page that one pool is refused should be tried through the next.
func (x *exchange) fallsBack(r *response, v pacing.Verdict) bool {
	return v.Concern == pacing.Page && x.poolsLeft+1 < len(x.login.selection.Pools) && x.movable() && x.slots.CanFallBack(x.slotRequest(), r.Slot)
}

// observe ends the turn of a refusal or of a control, reports what it has shown about the address, and returns the verdict.
func (x *exchange) observe(ctx context.Context, r *response, attempt pacing.Attempt) pacing.Verdict {
	attempt.Control = x.control
	attempt.Inquiry = x.inquiry
	attempt.Elapsed = time.Since(x.held.FirstSent)

	// The wait of a signed-in request may concern its account, and must not keep others off the address.
	tied := x.tiedToAddress()
	if tied {
		attempt.Wait = min(attempt.Wait, maxAccountWait)
	}

	t := r.turn
	r.turn = grantedTurn{}
	v := x.pacing.observe(ctx, t, attempt)
	x.inquiry = v.Inquiry

	// A pacer that has lost the turn says to retry any request.
	if attempt.NoRetry {
		v.Action = pacing.Deliver
	}

	if !attempt.Refused() {
		return v.Verdict
	}

	if v.Limited && v.Concern != pacing.Page && !t.outcast && !t.banned {
		x.recordSiteAnswer(attempt.Outcome, v.Concern == pacing.Limit)
	}

	if v.Limited && t.own.Valid() {
		request := x.turnRequest(x.slotRequest())
		request.Candidates = append(request.Candidates, slots.CandidateOf(&r.Proxy))
		x.pacing.share(ctx, x.login.token, request, attempt)
	}

	r.result = resultOfRefusal(attempt.Outcome, v.Concern)

	x.reportAddress(ctx, r, attempt.Outcome, v.Concern, t.banned)

	return v.Verdict
}

// resultOfRefusal returns how the statistics count a refusal.
func resultOfRefusal(o pacing.Outcome, concern pacing.Concern) traffic.Result {
	switch {
	case o.Status == pacing.StatusClosed:
		return traffic.Failed
	case o.Explicit() || concern == pacing.Limit:
		return traffic.RateLimited
	case concern == pacing.Page || !o.Rule && o.Status != http.StatusForbidden:
		return traffic.HTTPError
	}

	return traffic.Banned
}

// chooseAddress decides whether a session leaves its address for the next attempt. Any other request takes the first turn
// on any proxy.
func (x *exchange) chooseAddress(ctx context.Context, r *response, o pacing.Outcome, v pacing.Verdict) {
	switch {
	case x.login.session == "" && x.pinned:
		x.sameProxy = true
		x.preferred = r.Proxy.UID
	case x.login.session == "" || x.tiedToAddress():
		x.sameProxy = x.tiedToAddress()
	case !r.Proxy.Rotating:
		if v.Elsewhere && !r.detour {
			x.markTried(r.attempt, client.MovedCooldown)
		}
	case o.Rule || o.Explicit():
		// The report moves the session to the next exit address of its rotating proxy.
		x.report(ctx, r.Slot, client.Report{Result: resultToReport(o), RetryAfter: o.Wait})
		x.sameProxy = true
	case !r.detour:
		// The session moves only if its next exit address is served (see recordSuccess).
		x.cause = client.MovedCooldown
		x.refusedExit = cmp.Or(x.refusedExit, r.Slot)
		x.sameProxy = true
		x.tryExit = true
	}
}

func resultToReport(o pacing.Outcome) client.Result {
	if o.Rule {
		return client.Banned
	}

	return client.RateLimited
}
