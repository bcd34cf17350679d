package gateway

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/tunnel"
)

const (
	// While a request is retried, its error response is set aside in case no retry succeeds. The response is
	// buffered if it fits in maxSetAside bytes and arrives within setAsideWait. Buffering frees the response's slot
	// (the right to send one request at a time through a proxy) for other requests.
	maxSetAside  = 64 << 10
	setAsideWait = time.Second
)

var (
	// proxyErrorHeaders mark an error page of Squid or of a vendor.
	proxyErrorHeaders = []string{"X-Squid-Error", "X-Luminati-Error", "X-Brd-Error", "X-Brd-Err-Code", "X-Webshare-Error", "X-Webshare-Reason", "X-Proxy-Error"}
	// proxyStatuses are the status codes with which proxies refuse requests. Such a response counts as the proxy's
	// if it has no Date header.
	proxyStatuses = []int{http.StatusPaymentRequired, http.StatusForbidden, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}
)

// judge decides whether to pass a response on to the client or to retry the request.
func (x *exchange) judge(ctx context.Context, r *response) {
	status := r.head.Status
	r.latency = time.Since(r.started)
	r.rule = matchBan(r)
	r.result = resultOf(r)

	if x.handleProxyLogin(ctx, r) || x.handleUnroutable(ctx, r) {
		return
	}

	o := outcomeOf(&r.head, r.rule > 0 || x.leadsToBanPage(r))
	fromTarget := r.tunneled || !fromProxy(&r.head) || o.Rule || o.Explicit() || status == http.StatusForbidden && x.login.intercept

	var knownBanPage bool
	if r.rule > 0 {
		x.afterRedirect, knownBanPage = x.followsRedirect()
	}

	switch {
	case !fromTarget:
		x.handleProxyError(ctx, r)
	case x.inPlainMode():
		x.deliverPlain(ctx, r)
	case x.control:
		x.endControl(ctx, r, o)
	case knownBanPage: // every visitor gets it
		x.storeFallback(ctx, r)
	case x.mustKeepBack(r, o):
		x.keepBack(ctx, r, o)
	case o.Refused():
		x.handleRefusal(ctx, r, o)
	default:
		r.served = o
		x.accept(ctx, r)
	}
}

// handleProxyError handles a response that the proxy has made itself.
func (x *exchange) handleProxyError(ctx context.Context, r *response) {
	gaveUp := r.head.Status >= http.StatusBadGateway
	err := fmt.Errorf("HTTP %d", r.head.Status)

	switch {
	case gaveUp && x.mayStillRun(r) && !tunnel.VendorNotSent(&r.head):
		x.failRequest(ctx, r, err)
		x.storeFallback(ctx, r)
	case gaveUp && x.handleClose(ctx, r):
	default:
		x.needsAttempt = x.failRequest(ctx, r, err) && x.movable()
		x.storeFallback(ctx, r)
	}
}

// handleProxyLogin handles a 407 that is not the target's own response inside a tunnel, and reports whether r is
// one. It is never passed on, because the client would take it as a rejection of its own token.
func (x *exchange) handleProxyLogin(ctx context.Context, r *response) bool {
	if r.head.Status != http.StatusProxyAuthRequired || x.intercepted != nil && r.tunneled {
		return false
	}
	unsent := !r.tunneled && x.stream == nil
	err := fmt.Errorf("%w%s", upstream.ErrLogin, tunnel.ExplainVendorError(r.head.Status, &r.head))
	x.needsAttempt = x.failRequest(ctx, r, err) && (unsent || x.movable())
	x.finish(ctx, r)
	return true
}

func (x *exchange) accept(ctx context.Context, r *response) {
	// A server error does not show that another exit address is better.
	if r.head.Status >= http.StatusInternalServerError {
		x.refusedExit = nil
	}
	x.final = r
	x.recordSuccess(ctx, r.attempt)
	x.recordServed(r)
	x.countHold(func(h *RunHolds) { h.Served++ })

	if r.Trial && r.head.Status < http.StatusBadRequest {
		x.report(ctx, r.Slot, client.Report{Result: client.OK})
	}
}

// storeFallback makes r the response for the client if no retry succeeds, unless it is a proxy's and would replace the
// target's.
func (x *exchange) storeFallback(ctx context.Context, r *response) {
	if x.fallback != nil && !r.tunneled && fromProxy(&r.head) && (x.fallback.tunneled || !fromProxy(&x.fallback.head)) {
		x.finish(ctx, r)
		return
	}
	x.finish(ctx, x.fallback)

	x.fallback = r
	if x.needsAttempt {
		x.setAside(ctx, r)
	}
}

// setAside buffers r and frees its slot, unless it is too large or too slow.
func (x *exchange) setAside(ctx context.Context, r *response) {
	r.body.Peek(maxSetAside, setAsideWait)

	if r.body.Complete() {
		x.finish(ctx, r)
	}
}

// fromProxy reports whether a response appears to be the proxy's own refusal. Origin servers
// send a Date, and simple proxies do not.
func fromProxy(h *http1.Head) bool {
	if h.Status < http.StatusBadRequest {
		return false
	}

	// Oxylabs' header has a name that sites use too. Those mostly name their server, or explain the error in JSON.
	oxylabs := h.Get("X-Error-Description") != "" && h.Get("Server") == "" && !strings.Contains(h.Get("Content-Type"), "json")

	return oxylabs || slices.ContainsFunc(proxyErrorHeaders, func(name string) bool { return h.Get(name) != "" }) ||
		strings.Contains(h.Get("Proxy-Status"), "error=") || strings.HasPrefix(h.Get("Server"), "tinyproxy") ||
		slices.Contains(proxyStatuses, h.Status) && h.Get("Date") == ""
}
