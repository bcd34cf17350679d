package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

// An attempt that gets no response may have failed through the fault of its proxy or of the target. The next attempts
// show which.

// proxyError is a failure of a proxy, or of the proxy's connection to the target.
type proxyError struct {
	proxy string
	err   error
}

func (e *proxyError) Error() string { return "proxy " + e.proxy + ": " + e.err.Error() }
func (e *proxyError) Unwrap() error { return e.err }

// loginRejection is a proxy's refusal of the login in endpoint.
type loginRejection struct {
	endpoint reservation.Endpoint
	err      error
}

// fail ends an attempt that has got no response from the target. It reports the failure to the API only if the proxy
// itself is unreachable and is not rotating.
func (x *exchange) fail(ctx context.Context, r *response, err error) {
	if r.state.NoAnswer && x.handleClose(ctx, r) {
		return
	}

	r.result = traffic.Failed

	// The proxy has timed out before the client.
	if r.state.Ran > x.options.HedgeAfter && !x.facts.MayDuplicate() {
		r.outcome = x.timedOut()
	}

	if x.skipUnroutable(r, err) {
		x.end(r, retry.Unroutable)
		return
	}

	result := failureOf(err)

	switch {
	case x.isVendorFull(r, err):
		result = retry.VendorFull
	case x.isLoginOutdated(r, err):
		result = retry.OutdatedLogin
	default:
		x.metrics.of(r.Slot).failures.Inc()
	}

	x.recordError(r, err)
	x.end(r, result)

	if result == retry.Unreachable && !r.Proxy.Rotating && ctx.Err() == nil {
		x.options.Log.InfoContext(ctx, "proxy is unreachable", "proxy", r.Proxy.Name, "error", err)
		x.report(ctx, r.Slot, client.Report{Result: client.Unreachable})
	}
}

func failureOf(err error) retry.Result {
	_, unreachable := errors.AsType[upstream.UnreachableError](err)
	_, badCertificate := errors.AsType[upstream.CertificateError](err)

	switch {
	case unreachable:
		return retry.Unreachable
	case badCertificate:
		return retry.BadCertificate
	case errors.Is(err, os.ErrDeadlineExceeded):
		return retry.TimedOut
	case gotNoReply(err):
		return retry.Dropped
	default:
		return retry.Failed
	}
}

// recordError makes the failure of r the one to report. An invalid certificate is not replaced, because that error names
// its remedy.
func (f *failover) recordError(r *response, err error) {
	if _, invalid := errors.AsType[upstream.CertificateError](f.err); !invalid {
		f.latest = r.attempt
		f.err = &proxyError{r.Proxy.Name, err}
	}
}

// isVendorFull reports whether err is a vendor's 429 to a CONNECT, and the request can wait for one of the connections
// that the vendor allows.
func (f *failover) isVendorFull(r *response, err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)
	if !ok || refused.Head.Status != http.StatusTooManyRequests || f.facts.Control || time.Since(f.facts.Arrived) >= f.maxWait() {
		return false
	}

	request := f.slotRequest()
	request.Exclude, _ = f.attempts.Excluded(&f.facts)

	f.pool.CloseIdle(r.Proxy.UID)

	return f.slots.Saturated(request, r.Slot)
}

// isLoginOutdated reports whether the proxy has rejected a login that may have changed since its lease. The proxy may then
// be tried once more, with a new lease that has another login.
func (f *failover) isLoginOutdated(r *response, err error) bool {
	if !errors.Is(err, upstream.ErrLogin) || !f.slots.RejectLogin(r.Slot) || !f.attempts.MayRefetchLogin(r.Proxy.UID) {
		return false
	}

	if f.rejections == nil {
		f.rejections = map[string]loginRejection{}
	}

	f.rejections[r.Proxy.UID] = loginRejection{r.Endpoint, err}

	return true
}

// failIfSameLogin reports whether the new lease of r has the login that its proxy has just rejected. That rejection then
// counts, and the request is not sent, because the 407 may have been the site's own.
func (x *exchange) failIfSameLogin(r *response) bool {
	rejection := x.rejections[r.Proxy.UID]
	if rejection.endpoint != r.Endpoint {
		return false
	}

	// A rotating proxy may be tried again, for another exit.
	delete(x.rejections, r.Proxy.UID)

	x.slots.RejectLogin(r.Slot)
	x.metrics.of(r.Slot).failures.Inc()
	x.recordError(r, rejection.err)
	x.end(r, retry.SameLogin)

	return true
}

// finalError returns the error for the client when no further attempt is possible. The parameter err is the error
// that f.next returned, or nil if that call did not fail.
func (f *failover) finalError(err error) error {
	switch {
	case f.err == nil || errors.Is(err, context.Canceled):
		return err
	case err == nil || errors.Is(err, slots.ErrNoOther):
		return f.err
	}

	return fmt.Errorf("%w; no other attempt: %s", f.err, err.Error())
}

// recordSuccess ends an attempt whose response the client gets. That shows that the earlier failures were not the
// target's fault, so their proxies become a last resort for this host. If a session's request succeeded on an address
// other than its own, the session moves there.
func (x *exchange) recordSuccess(ctx context.Context, r *response) {
	x.end(r, retry.Served)

	blame := x.attempts.Blame(&x.facts)
	x.slots.Blame(blame.Suspects, x.target.host, r.Slot)

	for _, c := range x.cooldowns {
		if c.slot.Proxy.UID != r.Proxy.UID {
			x.startCooldown(ctx, c)
		}
	}

	// A server error does not show that another exit address is better.
	if blame.RefusedExit != nil && r.head.Status < http.StatusInternalServerError {
		x.report(ctx, blame.RefusedExit, client.Report{Result: client.Banned})
	}

	if r.nextExit {
		x.moved = r.cause
	}

	x.recordSignIn(r)

	// judgeAvoidance requires more of a request that avoids its session's proxy.
	if x.facts.Avoid == "" {
		x.moveIfDetoured(ctx, &r.attempt, false)
	}
}

// moveIfDetoured moves the session to the proxy of a, if that is not its own. If the client already has the head of the
// response, or the reply to its CONNECT, the session's next response reports the move.
func (f *failover) moveIfDetoured(ctx context.Context, a *attempt, replied bool) {
	if !a.detour {
		return
	}
	a.detour = false
	f.moved = a.cause
	f.slots.MoveSession(ctx, f.slotRequest(), a.Slot, a.cause == client.MovedCooldown)

	if replied {
		f.slots.AnnounceMove(f.slotRequest(), a.Slot, a.cause)
	}
}

func (f *failover) report(ctx context.Context, s *slots.Slot, r client.Report) {
	r.Target = f.target.host
	f.slots.Report(ctx, s, r)
}
