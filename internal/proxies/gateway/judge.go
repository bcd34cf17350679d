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
	"example.com/fairlead/internal/proxies/gateway/retry"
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

// judge ends an attempt that has a response.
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
	case x.facts.Control:
		x.endControl(ctx, r, o)
	case knownBanPage:
		r.deliverable = true
		x.end(r, retry.KnownBanPage)
	case x.mustKeepBack(r, o):
		x.keepBack(r, o)
	case o.Refused():
		r.deliverable = true
		x.handleRefusal(ctx, r, o)
	default:
		r.served = o
		x.accept(ctx, r)
	}
}

// handleProxyError handles a response that the proxy has made itself.
func (x *exchange) handleProxyError(ctx context.Context, r *response) {
	gaveUp := r.head.Status >= http.StatusBadGateway

	if gaveUp && !tunnel.VendorNotSent(&r.head) {
		r.state.Ran = time.Since(r.written)
	}

	r.state.NoAnswer = gaveUp && !x.facts.WouldDuplicate(r.state.Ran)
	r.deliverable = true
	x.fail(ctx, r, fmt.Errorf("HTTP %d", r.head.Status))
}

// handleProxyLogin handles a 407 that is not the target's own response inside a tunnel, and reports whether r is
// one. It is never passed on, because the client would take it as a rejection of its own token.
func (x *exchange) handleProxyLogin(ctx context.Context, r *response) bool {
	if r.head.Status != http.StatusProxyAuthRequired || x.intercepted != nil && r.tunneled {
		return false
	}

	if !r.tunneled {
		r.state.Progress = retry.NotForwarded
	}

	x.fail(ctx, r, fmt.Errorf("%w%s", upstream.ErrLogin, tunnel.ExplainVendorError(r.head.Status, &r.head)))

	return true
}

func (x *exchange) accept(ctx context.Context, r *response) {
	x.recordSuccess(ctx, r)
	x.recordServed(r)
	x.countHold(func(h *RunHolds) { h.Served++ })

	if r.Trial && r.head.Status < http.StatusBadRequest {
		x.report(ctx, r.Slot, client.Report{Result: client.OK})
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
