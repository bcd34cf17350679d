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
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

const (
	// maxReplay is the largest request body that is buffered for further attempts.
	maxReplay = 64 << 10
	// pollSingle and pollHedged limit one wait for an attempt's response. Between waits, the gateway checks
	// whether the client has disconnected. pollSingle applies if one attempt is pending. pollHedged applies if
	// several are, because the gateway then waits for each in turn.
	pollSingle = time.Second
	pollHedged = 25 * time.Millisecond
)

// idempotent lists the methods that RFC 9110 allows a client to repeat.
var idempotent = []string{http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete}

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// responseError means that a request was sent, and no valid response arrived.
type responseError struct{ error }

func (e responseError) Unwrap() error { return e.error }

// exchange is one HTTP request or the opening of a tunnel, with all attempts to obtain its response.
type exchange struct {
	failover
	// tentative is true for a tunnel that avoids its session's proxy; see startTunnel.
	tentative   bool
	hedgedEarly bool
	// keptBack is true if the site has answered one attempt with an error, while another is still running.
	keptBack bool
	// afterRedirect is true if the page matched a ban rule, but was the target of a redirect.
	afterRedirect bool
	// body is the buffered request body. A body that is chunked or larger than maxReplay is not buffered. It is
	// read from the stream field, and can be sent only once.
	body    []byte
	stream  *http1.Body
	upgrade bool
	// pinned is true if the upstream connection is authenticated, and so may serve only this client connection.
	pinned bool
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
	// poolsLeft counts the pools that were refused the page. After lastTry, any refusal goes to the client.
	poolsLeft int
	lastTry   bool

	// needsAttempt is true if another attempt should start.
	needsAttempt bool
	// pending holds the attempts that await a connection or a response, oldest first.
	pending []*response
	// final is the response to send to the client. fallback is an earlier error response, such as a 429, which is
	// sent instead if no retry succeeds.
	final, fallback *response
	// first and firstPending save the allocations of the only attempt that most requests need.
	first        response
	firstPending [1]*response
}

// forward serves a request other than CONNECT, and reports whether the connection can carry another.
func (p *peer) forward(ctx context.Context, t target) bool {
	p.crawl.update(func(s *RunSummary) { s.Requests++ })

	x, _ := exchanges.Get().(*exchange)
	defer exchanges.Put(x)
	*x = exchange{failover: failover{peer: p, target: t}, needsAttempt: true}
	x.pending = x.firstPending[:0]
	x.upgrade = p.wantsUpgrade()
	x.findPin()
	x.describe()
	defer x.cleanUp(ctx)
	err := x.readBody(ctx)
	if err == nil {
		err = x.run(ctx)
	}
	x.dropPending(ctx)

	if x.final == nil {
		x.recordEnd(ctx, errors.Is(err, context.Canceled) || x.held.Refusals > 0 && !x.lastTry && x.Gone())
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

// repeatable reports whether the request may be sent again after the target may have received it.
func (x *exchange) repeatable() bool {
	return x.stream == nil && slices.Contains(idempotent, x.request.Method)
}

// run makes attempts until x.final is set, or else returns the error to report.
func (x *exchange) run(ctx context.Context) error {
	var noSlot error
	for x.final == nil {
		if x.needsAttempt && x.attempts < maxAttempts {
			x.needsAttempt, noSlot = false, nil

			switch a, err := x.next(ctx, len(x.pending) > 0); {
			case err != nil:
				noSlot = err
			case x.failIfSameLogin(ctx, a):
			case x.leavesAddress(ctx, a):
				noSlot = limitedBySite(x.target.host, 0)
			default:
				x.send(ctx, x.newResponse(a), true)
			}

			continue
		}
		if len(x.pending) == 0 {
			return x.finalError(noSlot)
		}
		if err := x.await(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (x *exchange) newResponse(a attempt) *response {
	if x.attempts+x.repeats > 1 {
		return &response{attempt: a}
	}
	x.first.attempt = a
	return &x.first
}

// await returns nil once an attempt has connected, has a response or has failed, or it is time to hedge. It returns an error
// if the request is canceled or exceeds the idle timeout.
func (x *exchange) await(ctx context.Context) error {
	poll := pollSingle
	if len(x.pending) > 1 {
		poll = pollHedged
	} else if x.mayHedgeEarly() {
		poll = x.options.HedgeAfter / earlyHedge
	}
	for started := time.Now(); !x.poll(ctx, poll); {
		switch waited := time.Since(started); {
		case ctx.Err() != nil || !x.uploading() && x.Gone():
			x.suspectHung()
			return context.Canceled
		case x.silence() > x.options.IdleTimeout:
			for _, hung := range x.pending {
				hung.result = traffic.Failed
			}
			x.suspectHung()
			return errIdle
		case x.mustHedge(waited):
			x.hedgedEarly = x.hedgedEarly || x.isEarlyHedge(waited)
			x.markTried(x.pending[len(x.pending)-1].attempt, client.MovedUnhealthy)
			x.needsAttempt = true
			return nil
		case x.seemsHung():
			x.slots.SuspectHung(x.pending[0].Slot)
		}
	}
	return nil
}

// silence returns the time since the request was sent or its upload advanced. It is 0 until then.
func (x *exchange) silence() time.Duration {
	if at := x.lastProgress.Load(); at != 0 {
		return time.Since(time.Unix(0, at))
	}
	return 0
}

// suspectHung steers later requests away from the proxy of a request that ends while it seems hung.
func (x *exchange) suspectHung() {
	if x.seemsHung() {
		x.pending[0].outcome.Failed = true
	}
}

// poll waits up to timeout for each pending attempt in turn. It handles the first one that has advanced, and reports
// whether there was one.
func (x *exchange) poll(ctx context.Context, timeout time.Duration) bool {
	return slices.ContainsFunc(x.pending, func(r *response) bool {
		if r.dialed != nil {
			return x.pollDial(ctx, r, timeout)
		}
		return x.pollResponse(ctx, r, timeout)
	})
}

func (x *exchange) pollResponse(ctx context.Context, r *response, timeout time.Duration) bool {
	arrived, err := x.receive(r, timeout)
	if !arrived && err == nil {
		return false
	}
	x.removePending(r)
	if err != nil {
		x.connectionFailed(ctx, r, err)
		return true
	}
	for _, other := range x.pending {
		x.suspectIfOvertaken(other, r)
	}
	if x.opaque {
		x.final = r
		return true
	}
	x.recordLatency(time.Since(r.started))
	x.judge(ctx, r)
	return true
}

func (x *exchange) removePending(r *response) {
	x.pending = slices.DeleteFunc(x.pending, func(other *response) bool { return other == r })
}

func (x *exchange) suspectIfOvertaken(r, winner *response) {
	// After an early hedge, the proxy has only been slow.
	if r.started.Before(winner.started) && (!x.opaque || time.Since(r.started) > x.options.HedgeAfter) {
		x.suspects, r.result = append(x.suspects, r.Slot), traffic.Failed
	}
}

// connectionFailed handles a connection that failed after the request may have been sent.
func (x *exchange) connectionFailed(ctx context.Context, r *response, err error) {
	x.closeUpstream(r)
	switch bad := x.badBody.Load(); {
	case bad != nil: // the client's fault, not the proxy's
		x.err = bodyError(*bad)
	case x.mayStillRun(r):
		x.failRequest(ctx, r, responseError{err})
		r.outcome.Failed = true
	case r.reused && x.repeatable(): // the other side closed an idle pooled connection; retry without blaming the proxy
		x.send(ctx, r, false)
		return
	case !errors.Is(err, http1.ErrMalformed) && !errors.Is(err, http1.ErrTooLarge) && x.handleClose(ctx, r):
		return
	default:
		x.needsAttempt = x.failRequest(ctx, r, responseError{err}) && x.movable()
		r.outcome.Failed = !x.movable() && !r.reused
		if x.opaque {
			x.retryOwnProxy(r, err)
		}
	}
	x.finish(ctx, r)
}

// failRequest records that attempt r got no response from the target, and reports whether another proxy could
// help.
func (x *exchange) failRequest(ctx context.Context, r *response, err error) (retry bool) {
	r.result = traffic.Failed
	return x.fail(ctx, r.attempt, err)
}

// finish frees the connection of r and its slot (the lease on the proxy). It does nothing if r is nil.
func (x *exchange) finish(ctx context.Context, r *response) {
	if r == nil || r.finished {
		return
	}
	r.finished = true
	if r.dialed != nil {
		r.cancelDial()
		<-r.dialed //nolint:errcheck // the dial was just canceled
	}
	if r.conn != nil && r.poolable && r.body.Complete() && !r.head.Close && x.uploaded() {
		x.pool.Put(r.conn)
		r.conn = nil
	}
	x.closeUpstream(r)
	r.outcome.Host = x.target.host
	x.slots.Put(r.Slot, r.outcome)
	x.endTurn(ctx, r)
	x.recordRequest(r)
}

func (x *exchange) closeUpstream(r *response) {
	if r.conn != nil {
		x.pool.Discard(r.conn)
		r.conn = nil
	}
}

func (x *exchange) dropPending(ctx context.Context) {
	for _, r := range x.pending {
		x.finish(ctx, r)
	}
	x.pending = nil
}

func (x *exchange) cleanUp(ctx context.Context) {
	x.dropPending(ctx)
	x.finish(ctx, x.fallback)
	x.finish(ctx, x.final)
	x.stopUpload()
}
