package gateway

import (
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	// maxCountedMessage limits an error's message in the statistics.
	maxCountedMessage = 500
	// statusClientGone is what nginx logs for a client that disconnected before its response. It is never sent.
	statusClientGone = 499
	// statusNoAnswer is listed for a tunnel whose request got no response. It is never sent either.
	statusNoAnswer = http.StatusBadGateway
)

var (
	errIdle = &slots.Refusal{Status: http.StatusGatewayTimeout, Code: "timeout", Message: "no data was transferred within the idle timeout"}
	errNoCA = &slots.Refusal{
		Status: http.StatusBadRequest, Code: "invalid_options",
		Message: "interception is not enabled: start the gateway with --gateway-ca-cert and --gateway-ca-key, or set the chart's gateway.intercept.caSecret",
	}
)

func invalidRequest(message string) *slots.Refusal {
	return &slots.Refusal{Status: http.StatusBadRequest, Code: "invalid_request", Message: message}
}

// refusalOf returns the status and error code to send to the client for err, and counts the error in the metrics
// and statistics. f may be nil if the request's target is unknown.
func (p *peer) refusalOf(err error, f *failover) *slots.Refusal {
	reason, ok := errors.AsType[*slots.Refusal](err)
	_, badCertificate := errors.AsType[upstream.CertificateError](err)
	_, fromUpstream := errors.AsType[*proxyError](err)
	switch {
	case ok:
	case badCertificate:
		reason = &slots.Refusal{Status: http.StatusBadGateway, Code: "bad_certificate"}
	case fromUpstream:
		reason = &slots.Refusal{Status: http.StatusBadGateway, Code: "upstream_failed"}
	case errors.Is(err, http1.ErrTooLarge):
		reason = &slots.Refusal{Status: http.StatusRequestHeaderFieldsTooLarge, Code: "invalid_request"}
	default:
		reason = invalidRequest("")
	}

	p.crawl.update(func(s *RunSummary) { s.Refused[reason.Code]++ })
	p.metrics.errors.WithLabelValues(reason.Code).Inc()
	counted := traffic.Refused{Status: reason.Status, Reason: reason.Code, Cause: reason.Cause}
	if reason.Code != "invalid_request" { // that message may quote the request
		counted.Message = text.Head(err.Error(), maxCountedMessage, "…")
	}
	p.countRefusal(counted, f)
	return reason
}

// refuse sends the gateway's own error response, and reports whether the connection can carry another request.
// It sends nothing if err is context.Canceled. f may be nil if no proxy was tried.
func (p *peer) refuse(err error, f *failover) bool {
	if errors.Is(err, context.Canceled) {
		f.recordCanceled()
		return false
	}
	reason, body := p.refusalOf(err, f), p.errorPage(err, f)
	refused, _ := errors.AsType[*upstream.RefusedError](err)
	b := http1.AppendField(http1.AppendStatus(nil, reason.Status, reasonPhrase(reason, refused)), headerError, reason.Code)
	if refused != nil {
		b = appendFields(b, refused.Head, "Content-Type", "Content-Encoding", "WWW-Authenticate")
	}
	if f != nil && f.latest.Slot != nil {
		b = f.appendOrigin(b, f.latest)
	}
	switch {
	case reason.Status == http.StatusProxyAuthRequired:
		b = http1.AppendField(b, "Proxy-Authenticate", `Basic realm="fairlead", charset="UTF-8"`)
	case reason.BySite, reason.Status == http.StatusServiceUnavailable && !reason.Final:
		b = appendRetryAfter(b, reason.RetryAfter)
	}
	b = append(b, "Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"...)
	if b = p.endHead(http1.AppendFraming(b, int64(len(body))), p.closing()); p.request.Method != http.MethodHead {
		b = append(b, body...)
	}
	_, err = p.conn.Write(b)
	return err == nil
}

func appendRetryAfter(b []byte, d time.Duration) []byte {
	return http1.AppendField(b, "Retry-After", strconv.Itoa(max(1, int(math.Ceil(d.Seconds())))))
}

// reasonPhrase adds the cause to the status text, because many clients show only the status line of a failed CONNECT.
// refused may be nil.
func reasonPhrase(reason *slots.Refusal, refused *upstream.RefusedError) string {
	phrase := http.StatusText(reason.Status)
	switch {
	case refused != nil:
		phrase += " (proxy: " + strconv.Itoa(refused.Head.Status) + " " + refused.Head.Reason + ")"
	case reason.Code == codeInterceptRequired:
		phrase += " (this target requires the option intercept in the proxy user name)"
	}
	return phrase
}

func (p *peer) errorPage(err error, f *failover) string {
	page := "fairlead gateway: " + err.Error()
	if advice := p.advice(err, f); advice != "" {
		page += "; " + advice
	}
	return page + "\n"
}
