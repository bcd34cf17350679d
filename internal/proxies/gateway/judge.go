package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	// While a request is retried, its error response is set aside in case no retry succeeds. The response is
	// buffered if it fits in maxSetAside bytes and arrives within setAsideWait. Buffering frees the response's slot
	// (the right to send one request at a time through a proxy) for other requests.
	maxSetAside  = 64 << 10
	setAsideWait = time.Second
)

var (
	errProxyLogin = errors.New("the proxy rejected its configured credentials")
	// proxyErrorHeaders mark an error page of Squid or of a vendor.
	proxyErrorHeaders = []string{"X-Squid-Error", "X-Luminati-Error", "X-Brd-Error", "X-Proxy-Error"}
	// proxyStatuses are the status codes with which proxies refuse requests.
	proxyStatuses = []int{http.StatusPaymentRequired, http.StatusForbidden, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
)

// judge decides whether to pass a response on to the client or to retry the request, and reports bans and rate
// limits to the API.
func (x *exchange) judge(ctx context.Context, r *response) {
	status := r.head.Status
	r.latency = time.Since(r.started)
	r.rule = matchBan(r)
	r.result = resultOf(r)
	if x.handleProxyLogin(ctx, r) || x.handleUnroutable(ctx, r) {
		return
	}
	var retryAfter time.Duration
	var tooFast bool
	fromTarget := r.tunneled || !fromProxy(&r.head)
	if fromTarget {
		retryAfter, tooFast = x.observe(ctx, r)
	}
	switch {
	case r.rule > 0:
		x.handleBanRule(ctx, r)
	case tooFast:
		x.handleTooFast(ctx, r, retryAfter)
	case status == http.StatusTooManyRequests || retryAfter > 0:
		r.result = traffic.RateLimited
		x.handleRateLimit(ctx, r, retryAfter)
	case status == http.StatusForbidden && (fromTarget || x.login.intercept), x.leadsToBanPage(r):
		r.result = traffic.Banned
		x.handleForbidden(r)
	case !fromTarget:
		x.setAside(r, x.failRequest(ctx, r, fmt.Errorf("HTTP %d", status)))
	default:
		x.accept(ctx, r)
	}
}

// handleProxyLogin handles a 407 that is not the target's own response inside a tunnel, and reports whether r is
// one. It is never passed on, because the client would take it as a rejection of its own token.
func (x *exchange) handleProxyLogin(ctx context.Context, r *response) bool {
	if r.head.Status != http.StatusProxyAuthRequired || x.intercepted != nil && r.tunneled {
		return false
	}
	unsent := !r.tunneled && x.stream == nil
	x.needsAttempt = x.failRequest(ctx, r, errProxyLogin) && (unsent || x.movable())
	x.finish(r)
	return true
}

func (x *exchange) accept(ctx context.Context, r *response) {
	// recordSuccess, below, reports this request's earlier 403s as bans. That is justified only if the retry
	// succeeded, so forget them after a 5xx.
	if r.head.Status >= http.StatusInternalServerError {
		x.forbidden = nil
	}
	x.final = r
	x.recordSuccess(ctx, r.attempt)
	if r.Trial && r.head.Status < http.StatusBadRequest {
		x.report(ctx, r.Slot, client.Report{Result: client.OK})
	}
}

func (x *exchange) handleBanRule(ctx context.Context, r *response) {
	x.options.Log.WarnContext(ctx, "a response matches a ban rule", "target", x.target.host, "rule", r.rule, "proxy", r.Proxy.Name)
	follows, knownBanPage := x.followsRedirect()
	x.afterRedirect = follows
	switch {
	case knownBanPage:
		x.setAside(r, false)
	case follows:
		x.handleForbidden(r)
	default:
		x.handleRejection(ctx, r, client.Report{Result: client.Banned})
	}
}

// handleRejection reports a ban or a rate limit to the API, and then calls setAside, which may schedule a retry.
func (x *exchange) handleRejection(ctx context.Context, r *response, report client.Report) {
	x.report(ctx, r.Slot, report)
	x.markTried(r.attempt, client.MovedCooldown)
	x.sameProxy, r.poolable = r.Proxy.Rotating, r.poolable && !r.Proxy.Rotating
	x.setAside(r, true)
}

// handleForbidden handles a refusal that may concern the page, such as a 403. It is reported as a ban only if the
// request then succeeds from another exit address.
func (x *exchange) handleForbidden(r *response) {
	x.markTried(r.attempt, client.MovedCooldown)
	x.sameProxy = r.Proxy.Rotating
	x.tryExit = x.sameProxy && x.login.session != "" && !r.detour
	x.forbidden = append(x.forbidden, r.Slot)
	// On a rotating proxy, a session tries only one other exit address: the next one in its sequence. If that also
	// gets a 403, stop retrying. Even if a later address worked, the session could not keep it, because reporting
	// the ban advances the session by only one address.
	// A target that is slowed down gets only a second attempt.
	x.setAside(r, !r.nextExit && (x.pace == reservation.FullSpeed || len(x.forbidden) < 2))
}

// setAside schedules another attempt if retry is true, the request is movable and the target does not refuse every
// address. It then calls storeFallback.
func (x *exchange) setAside(r *response, retry bool) {
	x.needsAttempt = retry && x.movable() && x.pace != reservation.Refusing
	x.storeFallback(r)
}

// storeFallback makes r the fallback response, unless there already is a fallback that came from the target.
func (x *exchange) storeFallback(r *response) {
	if x.fallback != nil && (x.fallback.tunneled || !fromProxy(&x.fallback.head)) {
		x.finish(r)
		return
	}
	x.finish(x.fallback)
	if x.fallback = r; !x.needsAttempt {
		return
	}
	if r.body.Peek(maxSetAside, setAsideWait); r.body.Complete() {
		x.finish(r)
	}
}

// fromProxy reports whether a response appears to be the proxy's own refusal. Origin servers
// send a Date, and simple proxies do not.
func fromProxy(h *http1.Head) bool {
	if h.Status < http.StatusBadRequest {
		return false
	}
	return slices.ContainsFunc(proxyErrorHeaders, func(name string) bool { return h.Get(name) != "" }) ||
		strings.Contains(h.Get("Proxy-Status"), "error=") || strings.HasPrefix(h.Get("Server"), "tinyproxy") ||
		slices.Contains(proxyStatuses, h.Status) && h.Get("Date") == ""
}
