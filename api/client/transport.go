package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Classify maps 403 to Banned, 429 to RateLimited, and 2xx and 3xx to OK. It returns "" for any
// other status.
func Classify(r *http.Response) Result {
	switch {
	case r.StatusCode == http.StatusForbidden:
		return Banned
	case r.StatusCode == http.StatusTooManyRequests:
		return RateLimited
	case r.StatusCode >= 200 && r.StatusCode < 400:
		return OK
	}
	return ""
}

// transport sends requests through the proxy of a lease.
type transport struct {
	lease *Lease
	base  *http.Transport
	// withoutBans leaves the reporting of bans to the caller.
	withoutBans bool
}

// Transport returns a copy of base that sends requests through the leased proxy. If base is nil, it copies
// http.DefaultTransport. The transport reports rate limits and an unreachable proxy to the API in the background,
// and bans if Options.Classify is set. It reports a success only on a trial lease, which tests whether a ban is over
// (see Grant.Trial). Identical reports are sent at most every 10 s.
// Once the lease is over, new requests fail with Lease.Err; use Lease.Context to also cancel requests in progress.
func (l *Lease) Transport(base *http.Transport) http.RoundTripper { return l.transport(base) }

// TransportWithoutBans is like Transport, but reports no ban even if Options.Classify is set.
func (l *Lease) TransportWithoutBans(base *http.Transport) http.RoundTripper {
	t := l.transport(base)
	t.withoutBans = true

	return t
}

func (l *Lease) transport(base *http.Transport) *transport {
	if base == nil {
		base, _ = http.DefaultTransport.(*http.Transport)
	}
	if base == nil { // DefaultTransport was replaced with another type
		base = &http.Transport{}
	}
	t := &transport{lease: l, base: base.Clone()}
	t.base.Proxy = http.ProxyURL(l.Proxy().URL())
	context.AfterFunc(l.ctx, t.base.CloseIdleConnections)
	return t
}

// RoundTrip sends one request.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := t.lease.checkActive(); err != nil {
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, fmt.Errorf("cannot send a request through %s: %w", t.lease, err)
	}
	resp, err := t.base.RoundTrip(req)
	if err == nil {
		t.observe(req, resp)
	} else if proxyUnreachable(err) && req.Context().Err() == nil {
		t.lease.reports.enqueue(Report{Result: Unreachable})
	}
	return resp, err
}

// proxyUnreachable reports whether err occurred while connecting to the proxy itself.
func proxyUnreachable(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "proxyconnect"
}

// CloseIdleConnections supports http.Client.CloseIdleConnections.
func (t *transport) CloseIdleConnections() { t.base.CloseIdleConnections() }

// observe classifies a response and reports the result.
func (t *transport) observe(req *http.Request, resp *http.Response) {
	classify := t.lease.client.options.Classify
	reportsBans := classify != nil && !t.withoutBans

	if classify == nil {
		classify = Classify
	}

	report := Report{Result: classify(resp), Target: hostOf(req)}
	switch report.Result {
	case "":
		return
	case Banned:
		// A page may be forbidden to everyone, and reporting its 403 would cool down one proxy after another.
		if !reportsBans {
			return
		}
	case OK:
		// A success matters only on a trial lease, where it clears the proxy's ban. If the lease was acquired for
		// a target host, the ban is for that host, so a success from any other host is ignored.
		if own := t.lease.host(); !t.lease.grant.Trial || own != "" && own != report.Target {
			return
		}
		report.Target = ""
	case RateLimited:
		report.RetryAfter = RetryAfter(resp)
	}
	t.lease.reports.enqueue(report)
}

// hostOf returns the request's host in lower case and without a trailing dot, for comparison with a lease's
// target.
func hostOf(req *http.Request) string { return normalizeHost(req.URL.Hostname()) }

// host returns the lease's normalized target, which may be empty.
func (l *Lease) host() string {
	host := l.target
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return normalizeHost(strings.Trim(host, "[]"))
}

func normalizeHost(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

// RetryAfter returns the delay in the Retry-After header, rounded up to between a second and 24 hours. It returns 0
// if the header is absent or invalid. A 403 or 503 that requests no delay also yields 0, because some CDNs add
// "Retry-After: 0" to all their error pages.
func RetryAfter(resp *http.Response) time.Duration {
	seconds, ok := retryAfterSeconds(resp.Header)
	if !ok || seconds <= 0 && (resp.StatusCode == http.StatusForbidden || resp.StatusCode == http.StatusServiceUnavailable) {
		return 0
	}
	return time.Duration(min(max(1, math.Ceil(seconds)), maxRetryAfter.Seconds())) * time.Second
}

// retryAfterSeconds reads a date or a decimal number. RFC 9110 has no fractions, but servers send them.
func retryAfterSeconds(h http.Header) (seconds float64, ok bool) {
	header := h.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(header, 64); err == nil {
		return seconds, strings.Trim(header, "0123456789.") == ""
	}
	at, err := http.ParseTime(header)
	if err != nil {
		return 0, false
	}
	// Measure from the response's Date header if possible, which avoids clock skew.
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return at.Sub(now).Seconds(), true
}
