package gateway

import (
	"context"
	"errors"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

// maxAccountWait is how long the wait of a signed-in request keeps others off its address.
const maxAccountWait = 4 * time.Second

// handleRefusal has the pacer judge a refusal, and ends its attempt.
func (x *exchange) handleRefusal(ctx context.Context, r *response, o pacing.Outcome) {
	o.Wait = x.credibleWait(o)
	r.control = x.usableControl()
	r.poolable = r.poolable && !r.Proxy.Rotating

	r.state.Refusal.Outcome = o
	x.recordVerdict(r, x.judgeRefusal(ctx, r, o, r.control))
}

// recordVerdict ends a refused attempt with the verdict v, and with the facts that bound its retry.
func (x *exchange) recordVerdict(r *response, v pacing.Verdict) {
	refusal := &r.state.Refusal
	refusal.Verdict = v
	refusal.Age = time.Since(x.facts.Arrived)
	refusal.MaxWait = x.maxWait()
	refusal.HoldLeft = x.holdLeft()
	refusal.HasResponse = r.deliverable && !r.finished || x.fallback != nil
	refusal.HasNextPool = v.Concern == pacing.Page && x.attempts.PoolsLeft(&x.facts)+1 < len(x.login.selection.Pools) &&
		x.slots.CanFallBack(x.slotRequest(), r.Slot)

	if x.facts.Session {
		_, refusal.SignedIn = x.loadSignIn()
	}

	x.verdict = v
	x.waited = refusal.Age
	x.end(r, retry.Refused)

	// The idle timeout starts again with the next attempt.
	if len(x.pending) == 0 {
		x.lastProgress.Store(0)
	}
}

// compareWithControl replaces the verdict on the refusal r with that which follows from a control.
func (x *exchange) compareWithControl(ctx context.Context, r *response) {
	for _, other := range x.pending {
		x.end(other, retry.Abandoned)
	}

	x.dropPending(ctx)

	v := x.sendControl(ctx, r)
	x.inquiry = v.Inquiry
	x.recordVerdict(r, v)
}

// judgeRefusal combines the decision of pacing.HoldMemory with the pacer's verdict. c may be nil.
func (x *exchange) judgeRefusal(ctx context.Context, r *response, o pacing.Outcome, c *control) pacing.Verdict {
	x.held.Comparable = c != nil
	x.held.Redirected = x.afterRedirect

	d, evidence := x.recordRefusal(r, o)
	noRetry := evidence.Final || x.gaveUp || !x.facts.MayRepeatRefused(o)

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

// handleClose treats a connection that closed without a response, or that a proxy could not open, as a refusal if the
// attempts suggest one. It reports whether it did.
func (x *exchange) handleClose(ctx context.Context, r *response) bool {
	o := pacing.Outcome{Status: pacing.StatusClosed}

	switch {
	case x.facts.Control:
		r.deliverable = false
		x.verdict = x.observe(ctx, r, pacing.Attempt{Outcome: o})
		x.end(r, retry.Failed)
	case x.attempts.NoAnswerIsRefusal(&x.facts) && x.siteWorks():
		r.head = http1.Head{}
		r.deliverable = false
		r.poolable = false
		x.handleRefusal(ctx, r, o)
	default:
		return false
	}

	return true
}

// couldNotConnect reports whether err is a proxy's answer that it cannot reach the target now.
func couldNotConnect(err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)

	return ok && refused.Head.Status >= http.StatusBadGateway
}

// leavesAddress reports whether a would repeat a signed-in request from a second address, because its session has moved
// since the refusal. The session's next response then reports the move.
func (x *exchange) leavesAddress(a attempt) bool {
	refusedBy := x.attempts.RefusedBy()
	if refusedBy == "" || refusedBy == a.Proxy.UID || !x.facts.TiedToAddress() {
		return false
	}

	x.slots.AnnounceMove(x.slotRequest(), a.Slot, a.Moved)
	x.moved = ""

	return true
}

// observe ends the turn of a refusal or of a control, reports what it has shown about the address, and returns the verdict.
func (x *exchange) observe(ctx context.Context, r *response, attempt pacing.Attempt) pacing.Verdict {
	attempt.Control = x.facts.Control
	attempt.Inquiry = x.inquiry
	attempt.Elapsed = time.Since(x.held.FirstSent)

	// The wait of a signed-in request may concern its account, and must not keep others off the address.
	tied := x.facts.TiedToAddress()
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

func resultToReport(o pacing.Outcome) client.Result {
	if o.Rule {
		return client.Banned
	}

	return client.RateLimited
}
