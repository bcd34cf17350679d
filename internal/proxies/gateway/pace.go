package gateway

import (
	"context"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/reservation"
)

// lastProxyCooldown replaces the default cooldown when the last available proxy gets a 429 without Retry-After. It
// applies only if the gateway retries rate limits for the request.
const lastProxyCooldown = 2 * time.Second

// observe passes a response of the target to the broker, which slows down for a target that refuses several
// addresses. It sets x.pace, and returns the target's Retry-After.
func (x *exchange) observe(ctx context.Context, r *response) (retryAfter time.Duration) {
	o := slots.Outcome{Path: x.target.path, Status: r.head.Status, Banned: r.rule > 0}
	if o.Refused() {
		o.RetryAfter = client.RetryAfter(&http.Response{
			StatusCode: r.head.Status, Header: http.Header{"Retry-After": {r.head.Get("Retry-After")}, "Date": {r.head.Get("Date")}},
		})
	}
	x.pace = x.slots.Observe(ctx, x.slotRequest(), r.Slot, o)
	return o.RetryAfter
}

// handleRateLimit handles a 429, or a 403 or 503 with Retry-After.
func (x *exchange) handleRateLimit(ctx context.Context, r *response, wait time.Duration) {
	// A cooldown would move a session, and its next request would take its login to a second address. While the
	// whole site is paused, a cooldown of unknown length would only leave fewer addresses for the recovery.
	if x.tiedToAddress() || wait == 0 && x.pace == reservation.Refusing {
		x.setAside(r, false)
		return
	}
	retry := x.login.intercept || len(r.Bans) > 0 || r.Proxy.Rotating
	// Retries can put every proxy of a pool into cooldown at once, for longer than clients wait by default. To
	// avoid that, shorten the cooldown if no other proxy is left to serve the request.
	if wait == 0 && retry && x.slots.IsLast(x.slotRequest(), r.Slot) {
		wait = min(lastProxyCooldown, x.options.Wait/2)
	}
	x.handleRejection(ctx, r, client.Report{Result: client.RateLimited, RetryAfter: wait}, retry)
}

// forbiddenResult returns how to report a 403 that another address did not get. A target that is slowed down has
// just shown that it answers its rate limit with 403, so that is not a ban.
func (f *failover) forbiddenResult() client.Result {
	if f.pace != reservation.FullSpeed {
		return client.RateLimited
	}
	return client.Banned
}
