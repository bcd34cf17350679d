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
	"example.com/fairlead/internal/gateway/http1"
)

const (
	// A response that is set aside is buffered, which frees its slot, if it fits in maxSetAside bytes and
	// arrives within setAsideWait.
	maxSetAside  = 64 << 10
	setAsideWait = time.Second
	// lastProxyCooldown replaces the default cooldown for a rate limit on the last available proxy.
	lastProxyCooldown = 2 * time.Second
)

var (
	errProxyLogin = errors.New("the proxy rejected its configured credentials")
	// proxyErrorHeaders mark an error page of Squid or of a vendor.
	proxyErrorHeaders = []string{"X-Squid-Error", "X-Luminati-Error", "X-Brd-Error", "X-Proxy-Error"}
	// proxyStatuses are the ones with which proxies refuse requests.
	proxyStatuses = []int{http.StatusPaymentRequired, http.StatusForbidden, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
)

// judge decides whether a response is passed on or the request is retried, and reports it.
func (x *exchange) judge(ctx context.Context, r *response) {
	status := r.head.Status
	r.latency = time.Since(r.started)
	r.rule = matchBan(r)
	switch r.result = resultOf(r); {
	case status == http.StatusProxyAuthRequired:
		// The client would take a 407 for a rejection of its own token.
		x.more = x.failRequest(ctx, r, errProxyLogin) && (x.repeatable() || !r.tunneled && x.stream == nil)
		x.finish(r)
	case r.rule > 0:
		x.options.Log.InfoContext(ctx, "a response matches a ban rule", "target", x.target.host, "rule", r.rule, "proxy", r.Proxy.Name)
		x.rejected(ctx, r, client.Report{Result: client.Banned}, true)
	case status == http.StatusTooManyRequests:
		x.rateLimited(ctx, r)
	case status == http.StatusForbidden && x.login.intercept:
		x.forbid(r)
	case !r.tunneled && fromProxy(&r.head):
		x.setAside(r, x.failRequest(ctx, r, fmt.Errorf("HTTP %d", status)))
	default:
		x.accept(ctx, r)
	}
}

func (x *exchange) accept(ctx context.Context, r *response) {
	if r.head.Status >= http.StatusInternalServerError { // an outage proves nothing about a 403
		x.forbidden = nil
	}
	x.final = r
	x.served(ctx, r.attempt)
	if r.Trial && r.head.Status < http.StatusBadRequest {
		x.report(ctx, r.Slot, client.Report{Result: client.OK})
	}
}

func (x *exchange) rateLimited(ctx context.Context, r *response) {
	retry := x.login.intercept || len(r.Bans) > 0 || r.Proxy.Rotating
	wait := client.RetryAfter(&http.Response{Header: http.Header{"Retry-After": {r.head.Get("Retry-After")}, "Date": {r.head.Get("Date")}}})
	// Retries can cool a whole pool down at once, for longer than clients wait by default.
	if wait == 0 && retry && x.slots.IsLast(x.slotRequest(), r.Slot) {
		wait = min(lastProxyCooldown, x.options.Wait/2)
	}
	x.rejected(ctx, r, client.Report{Result: client.RateLimited, RetryAfter: wait}, retry)
}

// rejected reports a ban or a rate limit.
func (x *exchange) rejected(ctx context.Context, r *response, report client.Report, retry bool) {
	x.report(ctx, r.Slot, report)
	x.giveUp(r.attempt, client.MovedCooldown)
	x.stay, r.poolable = r.Proxy.Rotating, r.poolable && !r.Proxy.Rotating
	x.setAside(r, retry)
}

// forbid handles a 403. It counts as a ban only if the request then succeeds from another exit address.
func (x *exchange) forbid(r *response) {
	x.giveUp(r.attempt, client.MovedCooldown)
	x.stay = r.Proxy.Rotating
	x.tryExit = x.stay && x.login.session != "" && !r.detour
	x.forbidden = append(x.forbidden, r.Slot)
	x.setAside(r, !r.nextExit) // a report advances a session by one exit only
}

// setAside retries the request if that is allowed, and retains r in case no attempt does better.
func (x *exchange) setAside(r *response, retry bool) {
	x.more = retry && x.repeatable()
	if x.fallback != nil && (x.fallback.tunneled || !fromProxy(&x.fallback.head)) {
		x.finish(r)
		return
	}
	x.finish(x.fallback)
	if x.fallback = r; !x.more {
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
