package gateway

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

// maxReplay is the largest request body that is buffered for further attempts.
const maxReplay = 64 << 10

// idempotent lists the methods that RFC 9110 allows a client to repeat.
var idempotent = []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// responseError means that a request was sent, and no valid response arrived.
type responseError struct{ error }

func (e responseError) Unwrap() error { return e.error }

// exchange is one HTTP request or the opening of a tunnel, with all attempts to obtain its response.
type exchange struct {
	failover
	hedgedEarly bool
	// afterRedirect is true if the page matched a ban rule, but was the target of a redirect.
	afterRedirect bool
	// body is the buffered request body. A body that is chunked or larger than maxReplay is not buffered. It is
	// read from the stream field, and can be sent only once.
	body    []byte
	stream  *http1.Body
	upgrade bool
	// signsIn is true for a POST with a password field.
	signsIn bool
	// upload receives the result of the goroutine that sends a streamed body. It is nil unless an upload is
	// pending.
	upload chan error
	// badBody is set if the upload stopped because the client's body is malformed or incomplete, or was cut off.
	badBody atomic.Pointer[error]
	// lastProgress is when the request was first sent or its upload last advanced, in Unix nanoseconds.
	lastProgress atomic.Int64

	// inquiry is the evidence about the request's refusals, and verdict the latest one's, or the result of a control.
	inquiry pacing.Inquiry
	verdict pacing.Verdict
	// gaveUp is true once the gateway has decided that the client gets the site's refusal.
	gaveUp bool
	// closedEarly is true if the client's connection was closed before the rest of the response was overdue.
	closedEarly bool
	// noSlot is the reason that the latest attempt got no proxy, if so.
	noSlot error

	// pending holds the attempts that await a connection or a response, oldest first.
	pending []*response
	// final is the response to send to the client. fallback is an earlier error response, such as a 429, which is
	// sent instead if no retry succeeds.
	final, fallback *response
	// These save the allocations of the only attempt that most requests need.
	first        response
	firstAttempt [1]retry.Attempt
	firstPending [1]*response
}

// reset prepares x for a request of p.
func (x *exchange) reset(p *peer, t target) {
	*x = exchange{}
	x.peer = p
	x.target = t
	x.pending = x.firstPending[:0]
	x.attempts = x.firstAttempt[:0]
}

// describe records the facts about the client's request that decide its retries and its turns.
func (x *exchange) describe() {
	f := &x.facts
	f.Plain = x.inPlainMode()
	f.Session = x.login.session != ""
	f.Credentials = f.Session && slices.ContainsFunc(x.request.Fields, isCredential)

	if f.Opaque {
		return
	}

	x.describeToPacer()

	f.Idempotent = slices.Contains(idempotent, x.request.Method)
	f.AnonymousRead = x.isAnonymousRead()
	f.Replay = x.rules.Replay
	f.NoReplay = x.rules.NoReplay
	f.AtOnce = x.options.HedgeAfter

	// The site's requests are known to have effects, so only an immediate failure counts, as of a stale connection.
	if f.NoReplay {
		f.AtOnce /= earlyHedge
	}
}

// forward serves a request other than CONNECT, and reports whether the connection can carry another.
func (p *peer) forward(ctx context.Context, t target) bool {
	p.crawl.update(func(s *RunSummary) { s.Requests++ })

	x, _ := exchanges.Get().(*exchange)
	defer exchanges.Put(x)

	x.reset(p, t)
	x.upgrade = p.wantsUpgrade()
	x.findPin()
	x.describe()
	defer x.cleanUp(ctx)

	err := x.readBody(ctx)
	if err == nil {
		x.findSignIn()
		x.avoidFailingProxy()
		err = x.run(ctx)
	}

	x.dropPending(ctx)

	x.judgeAvoidance(ctx, false)

	if x.final == nil {
		x.recordEnd(ctx, errors.Is(err, context.Canceled) || x.held.Refusals > 0 && !x.gaveUp && x.Gone())
	}

	if x.final == nil && !errors.Is(err, context.Canceled) {
		x.final, x.fallback = x.fallback, nil
	}
	if x.final == nil {
		// There is no error if the client left while its first attempt was connecting.
		return p.refuse(x.withSiteStatus(cmp.Or(err, context.Canceled)), &x.failover)
	}
	x.finish(ctx, x.fallback)
	if x.afterRedirect && x.final.rule > 0 {
		x.blameRedirects(ctx)
	}
	x.recordRedirect(x.final)
	if err := withholdProxyPage(x.final); err != nil {
		x.latest = x.final.attempt
		return p.refuse(err, &x.failover)
	}
	return x.respond(ctx, x.final)
}

// wantsUpgrade reports whether the request asks for a protocol switch that the gateway passes on. Inside a tunnel,
// the client addresses the target itself, so any protocol is passed on.
func (p *peer) wantsUpgrade() bool {
	if !p.request.Lists("upgrade") {
		return false
	}
	protocol := p.request.Get("Upgrade")
	return strings.EqualFold(protocol, "websocket") || protocol != "" && p.intercepted != nil
}

func (x *exchange) readBody(ctx context.Context) error {
	if x.request.Length == 0 {
		return nil
	}
	if err := x.slots.Login(ctx, x.login.token); err != nil {
		return err
	}
	if strings.EqualFold(x.request.Get("Expect"), "100-continue") && !x.request.Old {
		_, _ = io.WriteString(x.conn, "HTTP/1.1 100 Continue\r\n\r\n") // if this write fails, so does the read below
	}
	body := x.conn.Body(&x.request)
	if x.request.Length == http1.Chunked || x.request.Length > maxReplay {
		x.stream = &body
		x.facts.Streamed = true
		return bodyError(body.CheckBuffered())
	}
	x.body = make([]byte, x.request.Length)
	_, err := io.ReadFull(&body, x.body)
	x.unread = err != nil
	return bodyError(err)
}

// bodyError converts an error from reading the client's body to the error to report.
func bodyError(err error) error {
	switch _, cutOff := errors.AsType[*slots.Refusal](err); {
	case err == nil || cutOff || errors.Is(err, http1.ErrMalformed) || errors.Is(err, http1.ErrTooLarge):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errIdle
	}
	return context.Canceled
}
