package gateway

import (
	"context"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
)

// lastProxyCooldown replaces the default cooldown when the last available proxy gets a 429 without Retry-After.
const lastProxyCooldown = 2 * time.Second

// observe passes a response of the target to the broker, which slows down for a target that refuses several
// addresses. It sets x.pace, and returns the target's Retry-After and Verdict.TooFast.
func (x *exchange) observe(ctx context.Context, r *response) (retryAfter time.Duration, tooFast bool) {
	o := slots.Outcome{Path: x.target.path, Status: r.head.Status, Banned: r.rule > 0, Took: x.options.Clock.Since(r.began)}
	if o.Refused() {
		o.RetryAfter = client.RetryAfter(&http.Response{
			StatusCode: r.head.Status, Header: http.Header{"Retry-After": {r.head.Get("Retry-After")}, "Date": {r.head.Get("Date")}},
		})
	}
	verdict := x.slots.Observe(ctx, x.slotRequest(), r.Slot, o)
	x.pace = verdict.Pace
	return o.RetryAfter, verdict.TooFast
}

// handleTooFast repeats a request that exceeded the rate of its address. The broker delays it until a turn, which may be
// on the same proxy, so even a signed-in session can repeat it.
func (x *exchange) handleTooFast(ctx context.Context, r *response, retryAfter time.Duration) {
	r.result = traffic.RateLimited
	if retryAfter > 0 && x.login.session == "" && !x.pinned {
		x.report(ctx, r.Slot, client.Report{Result: client.RateLimited, RetryAfter: retryAfter})
	}
	x.attempts--
	x.repeats++
	x.needsAttempt = x.repeatable() && x.repeats <= maxRepeats
	x.storeFallback(r)
}

// handleRateLimit handles a 429, or a 403 or 503 with Retry-After.
func (x *exchange) handleRateLimit(ctx context.Context, r *response, wait time.Duration) {
	// A cooldown would move a session, and its next request would take its login to a second address. While the
	// whole site is paused, a cooldown of unknown length would only leave fewer addresses for the recovery.
	if x.tiedToAddress() || wait == 0 && x.pace == reservation.Refusing {
		x.setAside(r, false)
		return
	}
	// Retries can put every proxy of a pool into cooldown at once, for longer than clients wait by default. To
	// avoid that, shorten the cooldown if no other proxy is left to serve the request.
	if wait == 0 && x.movable() && x.slots.IsLast(x.slotRequest(), r.Slot) {
		wait = min(lastProxyCooldown, x.options.Wait/2)
	}
	x.handleRejection(ctx, r, client.Report{Result: client.RateLimited, RetryAfter: wait})
}

// forbiddenResult returns how to report a 403 that another address did not get. A target that is slowed down has
// just shown that it answers its rate limit with 403, so that is not a ban.
func (f *failover) forbiddenResult() client.Result {
	if f.pace != reservation.FullSpeed {
		return client.RateLimited
	}
	return client.Banned
}
