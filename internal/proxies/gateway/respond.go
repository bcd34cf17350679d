package gateway

import (
	"context"
	"net/http"
	"strconv"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/traffic"
)

// respond streams r to the client, and reports whether the connection can carry another request.
func (x *exchange) respond(ctx context.Context, r *response) bool {
	counters := x.metrics.of(r.Slot)
	counters.requests.Inc()

	if r.result == traffic.OK {
		x.crawl.update(func(s *RunSummary) { s.Served++ })
	}

	b := x.appendResponseHead(x.scratch[:0], r)
	if r.head.Status == http.StatusSwitchingProtocols {
		if x.uploaded() {
			r.finished = true
			x.endTurn(ctx, r)
			x.recordRequest(r)
			m := x.newMonitor(ctx, true)
			_, _ = x.conn.Write(append(appendUpgrade(b, &r.head), "\r\n"...)) // if this fails, so does the relay
			r.head = http1.Head{}                                             // the relay may last for hours
			m.relay(r, nil)
		}
		return false
	}
	length := x.lengthFor(&r.head)
	b = x.appendFraming(b, &r.head, length)
	closing := length == http1.UntilClose || x.request.Close || x.draining.Load() || x.unread && !x.uploaded() && !x.uploading()
	x.scratch, x.response = x.endHead(b, closing), r.head.Fields

	// An event stream may be silent for any time.
	if !isEventStream(&r.head) {
		r.body.Watch(x, pollSingle)
	}

	err := r.body.Send(x.conn, x.scratch, length == http1.Chunked, func(n int) {
		if n > 0 && !r.body.Complete() {
			r.Delivered()
		}

		counters.received.Add(float64(n))
		r.received.Add(int64(n))
		r.stopIfCutOff()
	})
	x.concludeResponse(r, err)
	x.judgeAvoidance(ctx, true)

	if err != nil && length == http1.UntilClose {
		// This body ends when the connection closes, so reset the connection to show that it is truncated. With
		// Content-Length or chunks, the client detects the truncation itself.
		x.abort()
	}
	return err == nil && !closing
}

// concludeResponse decides the outcome of a response, after sending its body to the client has returned err.
func (x *exchange) concludeResponse(r *response, err error) {
	switch {
	case r.result == traffic.Failed:
	case r.body.Broken() && r.CutOff() == nil && x.badBody.Load() == nil:
		r.result = traffic.Failed
		r.outcome.Failed = true

		if r.body.TimedOut() && !isEventStream(&r.head) && !x.closedEarly {
			r.outcome = x.timedOut()
		}
	case err == nil && r.result != traffic.Banned && r.result != traffic.RateLimited:
		r.outcome.Answered = true

		// A forbidden page is the pacer's to judge.
		r.outcome.Error = r.head.Status >= http.StatusBadRequest && r.head.Status != http.StatusForbidden
		if r.result == traffic.OK && x.stream == nil {
			r.outcome.Took = x.options.Clock.Since(r.began)
		}
	}
	x.recordIfFailed(r, err)
}

// stopIfCutOff ends an unfinished download once its slot has been cut off, for example by a byte limit.
func (r *response) stopIfCutOff() {
	if r.conn != nil && !r.body.Complete() && r.CutOff() != nil {
		_ = r.conn.TCP.Close()
	}
}

// appendResponseHead appends r's status line and fields, except those of framing and of the connection.
func (x *exchange) appendResponseHead(b []byte, r *response) []byte {
	b = http1.AppendStatus(b, r.head.Status, r.head.Reason)
	for _, f := range r.head.Fields {
		if x.forwards(&r.head, f, r.tunneled) && !f.Is("Content-Length") {
			b = http1.AppendField(b, f.Name, f.Value)
		}
	}

	if x.retryAfter > 0 && r.served.Status == 0 && r.head.Get("Retry-After") == "" {
		b = appendRetryAfter(b, x.retryAfter)
	}

	if r.rule > 0 {
		b = http1.AppendField(b, headerWarning, "this response matches ban rule "+strconv.Itoa(r.rule)+" of "+x.target.host)
	}
	if r.head.Status == http.StatusHTTPVersionNotSupported && x.intercepted != nil {
		b = http1.AppendField(b, headerWarning, "the gateway sends HTTP/1.1; "+x.tunnelAdvice())
	}
	return x.appendOrigin(b, r.attempt)
}

// appendFraming appends the header field that delimits a response's body: Content-Length or Transfer-Encoding. For
// a response without a body, such as a 304 or a response to HEAD, it preserves the original Content-Length. A 204
// gets neither field.
func (x *exchange) appendFraming(b []byte, h *http1.Head, length int64) []byte {
	if !h.Bodyless(x.request.Method) {
		return http1.AppendFraming(b, length)
	}
	if announced := h.Get("Content-Length"); announced != "" && h.Status != http.StatusNoContent {
		return http1.AppendField(b, "Content-Length", announced)
	}
	return b
}

// lengthFor returns the body length to announce to the client. A body of unknown length is chunked, so that the
// client can detect truncation. An HTTP/1.0 client does not support chunks, and gets http1.UntilClose.
func (x *exchange) lengthFor(h *http1.Head) int64 {
	switch {
	case h.Length >= 0:
		return h.Length
	case x.request.Old:
		return http1.UntilClose
	}
	return http1.Chunked
}
