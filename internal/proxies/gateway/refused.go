package gateway

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/classify"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
)

// minReportedWait is the shortest announced wait that becomes a cooldown. A shorter one is over before it could matter to
// other clients.
const minReportedWait = 4 * time.Second

// handleRefusal has the pacer judge a refusal, and carries out the verdict.
func (x *exchange) handleRefusal(ctx context.Context, r *response, o classify.Outcome) {
	c := x.usableControl()
	attempt := classify.Attempt{Outcome: o, NoControl: c == nil, NoRetry: !x.mayRepeatRefused(o)}
	v := x.observe(ctx, r, attempt)

	x.refusedBy = r.Proxy.UID
	x.repeats++
	x.attempts--
	r.poolable = r.poolable && !r.Proxy.Rotating

	// The response frees its slot before a control needs that.
	x.needsAttempt = v.Action != classify.Deliver || x.fallsBack(r, v)
	x.storeFallback(ctx, r)

	if v.Action == classify.Control {
		x.dropPending(ctx)
		v = x.sendControl(ctx, c, r)
		x.inquiry = v.Inquiry
	}

	x.needsAttempt = v.Action != classify.Deliver && x.waited+v.After < x.options.TurnWait

	switch {
	case x.fallsBack(r, v):
		x.markTried(r.attempt, client.MovedCooldown)
		x.markTried(r.attempt, client.MovedCooldown) // a pool is left after two attempts
		x.inquiry = classify.Inquiry{}
		x.needsAttempt = true
	case x.needsAttempt:
		x.chooseAddress(ctx, r, o, v)
		x.needsAttempt = x.rest(ctx, v.After)
	}

	x.waited = time.Since(x.arrived)
}

// mayRepeatRefused reports whether the request may be sent again after the refusal o. A 429 says that the site has not
// carried it out.
func (x *exchange) mayRepeatRefused(o classify.Outcome) bool {
	return x.repeatable() || x.stream == nil && o.Status == http.StatusTooManyRequests
}

// fallsBack reports whether a page that one pool is refused should be tried through the next.
func (x *exchange) fallsBack(r *response, v classify.Verdict) bool {
	return v.Concern == classify.Page && x.movable() && x.slots.CanFallBack(x.slotRequest(), r.Slot)
}

// observe ends the turn of a refusal or of a control, reports what it has shown about the address, and returns the verdict.
func (x *exchange) observe(ctx context.Context, r *response, attempt classify.Attempt) classify.Verdict {
	attempt.Control = x.control
	attempt.Inquiry = x.inquiry
	attempt.Elapsed = time.Since(x.firstSent)

	t := r.turn
	r.turn = turn{}
	v := x.pacing.observe(ctx, t, attempt)
	x.inquiry = v.Inquiry

	if !attempt.Refused() {
		return v.Verdict
	}

	if v.Limited && t.own.Valid() {
		request := x.turnRequest(x.slotRequest())
		request.Candidates = append(request.Candidates, slots.CandidateOf(&r.Proxy))
		x.pacing.share(ctx, x.login.token, request, attempt)
	}

	r.result = resultOfRefusal(attempt.Outcome, v.Concern)

	// A cooldown moves a session, whose next request would take its login to a second address. And an early trial must not
	// lengthen the ban.
	switch {
	case x.tiedToAddress() || r.Proxy.Rotating || t.banned:
	case v.Concern == classify.Ban, r.Trial && v.Concern != classify.Page && r.result == traffic.Banned:
		x.options.Log.WarnContext(ctx, "a target has banned a proxy", "target", x.target.host, "proxy", r.Proxy.Name, "rule", r.rule)
		x.report(ctx, r.Slot, client.Report{Result: client.Banned})
	case attempt.Wait >= minReportedWait && v.Concern != classify.Page:
		x.report(ctx, r.Slot, client.Report{Result: client.RateLimited, RetryAfter: attempt.Wait})
	}

	return v.Verdict
}

// resultOfRefusal returns how the statistics count a refusal.
func resultOfRefusal(o classify.Outcome, concern classify.Concern) traffic.Result {
	switch {
	case o.Explicit() || concern == classify.Limit:
		return traffic.RateLimited
	case concern == classify.Page || !o.Rule && o.Status != http.StatusForbidden:
		return traffic.HTTPError
	}

	return traffic.Banned
}

// chooseAddress decides whether a session leaves its address for the next attempt. Any other request takes the first turn
// on any proxy.
func (x *exchange) chooseAddress(ctx context.Context, r *response, o classify.Outcome, v classify.Verdict) {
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

func resultToReport(o classify.Outcome) client.Result {
	if o.Rule {
		return client.Banned
	}

	return client.RateLimited
}
