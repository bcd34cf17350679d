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

const (
	// deadAfter is how long an unhealthy proxy must have delivered nothing before its requests end. A proxy can fail its
	// probe and still serve the site.
	deadAfter = 5 * time.Second
	// watchOverdue is the longest delay that watchClient adds to a response that is already overdue.
	watchOverdue = 100 * time.Millisecond
)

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

// watchClient waits briefly for the client to leave, and reports whether it could. A crawler sends its next request as soon
// as one times out, so a session's timeout must be recorded at once.
func (x *exchange) watchClient() bool {
	if x.uploading() || x.conn.Buffered() {
		return false
	}

	_, _ = x.conn.Await(watchOverdue) // Gone gets the same result

	return true
}

// KeepWaiting implements http1.Watcher for a response's body. A client that leaves during a stall has timed out.
func (x *exchange) KeepWaiting(silence time.Duration) time.Duration {
	overdue := silence > x.overdueAfter()
	wait := pollSingle

	if overdue && x.facts.Session && !x.closedEarly && x.watchClient() {
		wait = time.Millisecond
	}

	switch {
	case x.closedEarly || x.uploading() || !x.Gone():
	case overdue:
		return 0
	default: // the client may have read enough of a feed, or may have closed only its sending side
		x.closedEarly = true
	}

	return wait
}
