package gateway

import (
	"context"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
)

// A request that may not be duplicated cannot escape a hung proxy. Its timeout steers the later requests instead.

// deadAfter is how long an unhealthy proxy must have delivered nothing before its requests end. A proxy can fail its
// probe and still serve the site.
const deadAfter = 5 * time.Second

// avoidFailingProxy makes a session's request try another proxy, if its own keeps timing out.
func (f *failover) avoidFailingProxy() {
	if f.facts.Session {
		f.facts.Avoid = f.slots.FailingProxy(f.slotRequest())
	}
}

// returnSession ends the avoidance of the session's proxy, because the request was not served on another either. Otherwise
// two slow pages would keep the session off the only address from which the site accepts its login.
func (f *failover) returnSession() {
	if f.attempts.OnlyAvoided(&f.facts) {
		f.slots.Excuse(f.facts.Avoid, f.target.host)
	}
}

// justifiesMove reports whether a response shows that its proxy can replace one that keeps timing out. Any error status may
// be the site's answer to a login from a second address.
func (r *response) justifiesMove() bool { return r.result == traffic.OK }

// timedOut returns the result of an attempt that got no response, or no complete one, in time.
func (f *failover) timedOut() slots.Result {
	return slots.Result{Host: f.target.host, Failed: true, TimedOut: true}
}

// seemsHung reports whether the request is overdue, and no other proxy may be given it.
func (x *exchange) seemsHung() bool { return x.silence() > x.overdueAfter() && !x.facts.MayDuplicate() }

// suspectHung steers later requests away from the proxy of a request that ends while it seems hung.
func (x *exchange) suspectHung() {
	x.hung = x.seemsHung()
	if x.hung {
		x.pending[0].outcome = x.timedOut()
	}
}

// endIfDead ends and returns an attempt whose proxy is unhealthy and silent, or returns nil. Only a client that may repeat
// its request gains from that.
func (x *exchange) endIfDead(ctx context.Context) *response {
	i := slices.IndexFunc(x.pending, func(r *response) bool {
		return r.dialed == nil && time.Since(r.written) >= deadAfter && x.slots.IsDead(r.Slot, deadAfter)
	})
	if i < 0 || !x.facts.Repeatable() {
		return nil
	}

	r := x.pending[i]
	x.removePending(r)
	x.closeUpstream(r)

	r.state.Ran = time.Since(r.written)
	x.fail(ctx, r, x.timeout("it has become unhealthy, and has not responded"))

	return r
}

// timeout returns the error for a request without a response.
func (f *failover) timeout(message string) *slots.Refusal {
	refusal := &slots.Refusal{Status: http.StatusGatewayTimeout, Code: errIdle.Code, Message: message}
	if f.replayWouldHelp() {
		refusal.Cause = traffic.CauseNotReplayed
		refusal.Message += "; " + traffic.ReplayAdvice(f.target.host)
	}

	return refusal
}

// replayWouldHelp reports whether only the site's entry keeps a slow request from a second proxy.
func (f *failover) replayWouldHelp() bool {
	replayed := f.facts
	replayed.Replay = true
	replayed.NoReplay = false

	return replayed.MayDuplicate() && !f.facts.MayDuplicate()
}

// KeepWaiting implements http1.Watcher for a response's body. A client that leaves during a stall has timed out.
func (x *exchange) KeepWaiting(silence time.Duration) bool {
	if x.closedEarly || x.uploading() || !x.Gone() {
		return true
	}

	// This client may have read enough of a feed, or may have closed only its sending side.
	x.closedEarly = silence <= x.overdueAfter()

	return x.closedEarly
}
