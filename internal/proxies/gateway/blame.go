package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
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

// fail records an attempt that yielded no response from the target, and reports whether another proxy could
// help. It reports the failure to the API only if the proxy itself is unreachable and is not rotating.
func (f *failover) fail(ctx context.Context, a attempt, err error) (retry bool) {
	if f.skipUnroutable(a, err) {
		return ctx.Err() == nil
	}

	if f.awaitCapacity(ctx, a, err) || f.refetchLogin(ctx, a, err) {
		return true
	}
	f.metrics.of(a.Slot).failures.Inc()
	f.markTried(a, client.MovedUnhealthy)
	// An invalid certificate may come from a proxy that intercepts TLS. If a second proxy gets one too, it is the
	// target's. Later failures of other kinds do not replace that error, because it names its remedy.
	_, invalid := errors.AsType[upstream.CertificateError](err)

	_, invalidBefore := errors.AsType[upstream.CertificateError](f.err)
	if !invalidBefore {
		// The headers of a refusal name f.latest, and its body names the proxy of f.err.
		f.latest = a
		f.err = &proxyError{a.Proxy.Name, err}
	}

	if invalid && invalidBefore || ctx.Err() != nil {
		return false
	}

	if _, ok := errors.AsType[upstream.UnreachableError](err); ok && !a.Proxy.Rotating {
		f.options.Log.InfoContext(ctx, "proxy is unreachable", "proxy", a.Proxy.Name, "error", err)
		f.report(ctx, a.Slot, client.Report{Result: client.Unreachable})
	} else {
		f.suspects = append(f.suspects, a.Slot)
	}

	return true
}

// awaitCapacity reports whether err is a vendor's 429 to a CONNECT, and the request can wait for one of the connections
// that the vendor allows.
func (f *failover) awaitCapacity(ctx context.Context, a attempt, err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)
	if !ok || refused.Head.Status != http.StatusTooManyRequests || f.control || time.Since(f.arrived) >= f.maxWait() {
		return false
	}

	r := f.slotRequest()
	r.Exclude = f.tried

	f.pool.CloseIdle(a.Proxy.UID)

	if !f.slots.Saturated(r, a.Slot) {
		return false
	}

	f.attempts--
	f.repeats++
	f.latest = a
	f.err = &proxyError{a.Proxy.Name, err}

	// The vendor may limit the rate of new connections instead.
	waits := f.sleep(ctx, pacing.Backoff(time.Since(f.arrived))/4)
	f.waited = time.Since(f.arrived)
	f.saturated = f.waited

	return waits
}

// refetchLogin reports whether the proxy has rejected a login that may have changed since its lease. The attempt then does
// not count, and the proxy may be tried once more, with a new lease that has another login.
func (f *failover) refetchLogin(ctx context.Context, a attempt, err error) bool {
	if !errors.Is(err, upstream.ErrLogin) {
		return false
	}

	mayBeOutdated := f.slots.RejectLogin(a.Slot)
	_, refetched := f.rejections[a.Proxy.UID]

	if !mayBeOutdated || refetched || f.repeats >= maxRepeats || ctx.Err() != nil {
		return false
	}

	if f.rejections == nil {
		f.rejections = map[string]loginRejection{}
	}

	f.rejections[a.Proxy.UID] = loginRejection{a.Endpoint, err}
	f.attempts--
	f.repeats++
	f.latest = a
	f.err = &proxyError{a.Proxy.Name, err}

	return true
}

// failIfSameLogin reports whether the new lease of a has the login that its proxy has just rejected. That rejection then
// counts, and the request is not sent, because the 407 may have been the site's own.
func (x *exchange) failIfSameLogin(ctx context.Context, a attempt) bool {
	rejection := x.rejections[a.Proxy.UID]
	if rejection.endpoint != a.Endpoint {
		return false
	}

	// A rotating proxy may be tried again, for another exit.
	x.rejections[a.Proxy.UID] = loginRejection{}
	x.needsAttempt = x.fail(ctx, a, rejection.err)
	x.slots.Put(a.Slot, slots.Result{})
	x.pacing.cancel(ctx, a.turn)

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

// recordSuccess records that an attempt reached the target, which shows that the earlier failures were not the
// target's fault. The proxies in f.suspects become a last resort for this host, and f.refusedExit is
// reported as banned. If a session's request succeeded on a proxy other than its own, the session moves there.
func (f *failover) recordSuccess(ctx context.Context, a attempt) {
	f.slots.Blame(f.suspects, f.target.host, a.Slot)

	for _, c := range f.cooldowns {
		if c.slot.Proxy.UID != a.Proxy.UID {
			f.startCooldown(ctx, c)
		}
	}

	if f.refusedExit != nil {
		f.report(ctx, f.refusedExit, client.Report{Result: client.Banned})
	}

	if a.detour {
		f.slots.MoveSession(ctx, f.slotRequest(), a.Slot, f.cause == client.MovedCooldown)
	}

	if a.detour || a.nextExit {
		f.moved = f.cause
	}
}

// moveIfDetoured moves the session of a tunnel to the proxy of a, if that is not its own. If the client already has the
// reply to its CONNECT, the session's next response reports the move.
func (f *failover) moveIfDetoured(ctx context.Context, a *attempt, replied bool) {
	if !a.detour {
		return
	}
	a.detour = false
	f.moved = f.cause
	f.slots.MoveSession(ctx, f.slotRequest(), a.Slot, f.cause == client.MovedCooldown)

	if replied {
		f.slots.AnnounceMove(f.slotRequest(), a.Slot, f.cause)
	}
}

func (f *failover) report(ctx context.Context, s *slots.Slot, r client.Report) {
	r.Target = f.target.host
	f.slots.Report(ctx, s, r)
}
