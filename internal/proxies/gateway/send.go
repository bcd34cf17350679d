package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
)

// uploadGrace is how long the gateway waits for the upload goroutine's result before it treats the upload as
// incomplete.
const uploadGrace = 100 * time.Millisecond

// response holds the state of one attempt to send a request: the proxy, the connection to it, and as much of the
// HTTP response as has arrived.
type response struct {
	attempt
	usage
	// state is the attempt as package retry sees it.
	state retry.Attempt
	// began is when the request was sent, or else when the attempt started, by Options.Clock.
	began time.Time
	// written is when the request was sent, by the real clock.
	written time.Time
	// outcome is for the broker. It is set when the attempt ends.
	outcome slots.Result
	route   upstream.Route
	conn    *upstream.Conn
	// While a goroutine connects, it owns the route and the connection. dialed receives its result, and is nil
	// otherwise. cancelDial interrupts it.
	dialed     chan error
	cancelDial context.CancelFunc
	head       http1.Head
	body       http1.Body
	// tunneled is true if the connection is a CONNECT or SOCKS tunnel. Any response on it comes from the target,
	// not from the proxy.
	tunneled bool
	// reused is true if the connection came from the pool and no response has begun. A failure
	// in that state usually means that the other side closed the connection while it was idle.
	reused bool
	// redial forbids a connection from the pool.
	redial   bool
	poolable bool
	finished bool
	// deliverable is true for an error response that the client gets if no retry succeeds.
	deliverable bool
	// served is what the pacer learns when the attempt ends. It is zero unless the site has served the request.
	served pacing.Outcome
	// control is the request to compare a refusal with, or nil.
	control *control
	// rule is the number of the ban rule that the response matches, or 0.
	rule int
}

// isProxyPage reports whether the response appears to be the proxy's own.
func (r *response) isProxyPage() bool { return !r.tunneled && fromProxy(&r.head) }

// send writes the request to an idle connection, or starts to connect to r's proxy. It adds r to x.pending.
func (x *exchange) send(ctx context.Context, r *response, mayReuse bool) {
	r.started = time.Now()
	x.held.FirstSent = cmp.Or(x.held.FirstSent, r.started)
	r.began = x.options.Clock.Now()
	r.redial = !mayReuse
	x.plan(r)
	if x.reuse(r) {
		x.write(ctx, r)
		return
	}
	dialed := make(chan error, 1)
	dialing, cancel := context.WithCancel(ctx)
	r.dialed, r.cancelDial = dialed, cancel
	x.pending = append(x.pending, r)
	x.goroutines.Go(&x.serving, func() { dialed <- x.dial(dialing, r) })
}

// pollDial waits up to timeout for r's connection, and continues with the result. It reports whether there was one.
func (x *exchange) pollDial(ctx context.Context, r *response, timeout time.Duration) bool {
	var err error
	select {
	case err = <-r.dialed:
	case <-time.After(timeout):
		return false
	}
	r.cancelDial()
	r.dialed = nil
	x.removePending(r)

	if err != nil {
		r.state.Progress = retry.NotSent
		r.state.NoAnswer = couldNotConnect(err)
		x.fail(ctx, r, err)

		return true
	}

	r.state.Overdue = false
	x.update(r)

	// Only the reply to a client's CONNECT needs the proxy's, which the connection would retain for as long as it is open.
	if !x.facts.Opaque || x.body != nil {
		r.conn.Established = http1.Head{}
	}

	r.latency = time.Since(r.started)
	x.write(ctx, r)
	return true
}

// write sends the request on r's connection, and adds r to x.pending. A tunnel without a ClientHello is complete
// instead.
func (x *exchange) write(ctx context.Context, r *response) {
	// The other attempts must not send the request once they have connected, because it may not be repeatable.
	for _, other := range slices.Clone(x.pending) {
		if other.dialed != nil {
			x.suspectIfOvertaken(other, r)
			x.removePending(other)
			x.end(other, retry.Abandoned)
			x.finish(ctx, other)
		}
	}

	if x.facts.Opaque && x.body == nil {
		x.end(r, retry.Served)
		return
	}

	// An earlier 429 would tell the client that the site has not carried out the request.
	if x.fallback != nil && !x.facts.Opaque && !x.facts.Repeatable() {
		x.dropFallback(ctx)
	}

	if x.facts.Pinned {
		x.storePin(r)
	}
	if !r.reused {
		r.began = x.options.Clock.Now()
	}

	r.state.Progress = retry.Sent
	r.written = time.Now()
	x.lastProgress.CompareAndSwap(0, r.written.UnixNano())
	x.scratch = x.scratch[:0]
	if !x.facts.Opaque {
		x.scratch = x.appendRequest(x.scratch, &r.route)
	}
	if x.stream != nil {
		x.startUpload(r, x.scratch)
		x.scratch = nil
	} else if _, err := r.conn.Write(append(x.scratch, x.body...)); err != nil && r.reused {
		// The target cannot have the whole request, so it is safe to send again, whatever its method.
		x.closeUpstream(r)
		x.send(ctx, r, false)
		return
	}

	if len(x.body) > 0 {
		x.metrics.of(r.Slot).sent.Add(float64(len(x.body)))
		r.sent.Add(int64(len(x.body)))
	}

	// A failed write on a new connection is ignored here. The next read returns either an early response or the
	// error.
	x.pending = append(x.pending, r)
}

// plan sets the route of attempt r.
func (x *exchange) plan(r *response) {
	r.route = x.route(r.attempt)
	if x.facts.Pinned {
		x.pinRoute(r)
	}
	// A rotating proxy changes its exit address only on a new connection. Reuse its connections only for a
	// client that is meant to keep one address.
	r.poolable = !x.upgrade && !x.facts.Opaque && (!r.Proxy.Rotating || r.route.Session != "" || x.facts.Pinned)
	// Outside a tunnel, a proxy may drop the Upgrade header, share an authenticated connection, or replace the Host
	// header of a request that the client sent through a tunnel.
	r.tunneled = x.mustTunnel(r) || x.upgrade || x.facts.Pinned || x.intercepted != nil
	if r.tunneled {
		r.route.Target, r.route.Header = x.target.address(), x.target.header
	}
	if x.target.secure {
		r.route.ServerName = cmp.Or(x.target.serverName, x.target.host)
	}
}

func (x *exchange) mustTunnel(r *response) bool {
	return x.facts.Opaque || x.target.secure || r.route.Scheme == "socks5"
}

// reuse sets r.conn to an idle connection with r's route, and reports whether there was one.
func (x *exchange) reuse(r *response) bool {
	if r.poolable && !r.redial {
		r.conn = x.pool.Reuse(r.Proxy.UID, &r.route, !x.facts.Repeatable(), x.wireMeter(r.Slot))
	}
	r.reused = r.conn != nil
	// A verified connection suits any request.
	if !r.reused && x.target.secure && !r.route.SkipVerify && x.rules.SkipVerify {
		r.route.SkipVerify = true
		return x.reuse(r)
	}
	return r.reused
}

// dial sets r.conn. Calls for different attempts run concurrently.
func (x *exchange) dial(ctx context.Context, r *response) (err error) {
	r.conn, err = x.pool.Dial(ctx, &r.Proxy, r.route, x.wireMeter(r.Slot))
	if x.mustTunnel(r) || !forbidsTunnel(err) {
		return err
	}
	// The proxy may allow CONNECT only to port 443, so try a plain request.
	r.route.Target, r.route.Header, r.tunneled = "", "", false
	if x.reuse(r) {
		return nil
	}
	r.conn, err = x.pool.Dial(ctx, &r.Proxy, r.route, x.wireMeter(r.Slot))
	return err
}

// forbidsTunnel reports whether a proxy refused a CONNECT by policy. After any other failure, another proxy is the
// better choice, because a plain request that fails cannot always be repeated.
func forbidsTunnel(err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)
	return ok && slices.Contains([]int{http.StatusBadRequest, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented}, refused.Head.Status)
}

// appendRequest appends the request's head, with its fields in their original order and spelling.
func (x *exchange) appendRequest(b []byte, route *upstream.Route) []byte {
	b = append(append(b, x.request.Method...), ' ')
	if route.Target == "" {
		b = append(append(b, "http://"...), x.target.authority...)
	}
	b = x.appendRequestFields(append(append(b, x.target.path...), " HTTP/1.1\r\n"...), route.Target != "")
	if x.upgrade && (x.intercepted == nil || route.Target == "") {
		b = appendUpgrade(b, &x.request)
	}
	if login := route.Authorization(); login != "" && route.Target == "" {
		b = http1.AppendField(b, "Proxy-Authorization", login)
	}
	return append(b, "\r\n"...)
}

func (x *exchange) appendRequestFields(b []byte, tunneled bool) []byte {
	h := &x.request
	wroteHost, framed := h.Get("Host") == "", h.Length == http1.Chunked
	if wroteHost {
		b = http1.AppendField(b, "Host", x.target.authority)
	}
	for _, f := range h.Fields {
		keep := false
		switch {
		case f.Is("Host"):
			if keep, wroteHost = !wroteHost, true; x.intercepted == nil {
				f.Value = x.target.authority // as RFC 9112 requires of a proxy
			}
		case f.Is("Content-Length"):
			keep, framed, f.Value = !framed, true, strconv.FormatInt(h.Length, 10)
		default:
			keep = x.forwardsRequestField(f, tunneled)
		}
		if keep {
			b = http1.AppendField(b, f.Name, f.Value)
		}
	}
	if h.Length == http1.Chunked {
		b = http1.AppendFraming(b, http1.Chunked)
	}
	return b
}

// forwardsRequestField reports whether the target gets a field other than Host and Content-Length. Sites
// recognize browsers by their fields, so an intercepted request retains those about the connection where it can.
func (x *exchange) forwardsRequestField(f http1.Field, tunneled bool) bool {
	// "Connection: close" is about the client's connection, and must not close the pooled one.
	if x.intercepted != nil && tunneled && (x.upgrade || !x.request.Close) && !f.Is("Transfer-Encoding") {
		if f.Is("Connection") || x.request.Lists(f.Name) {
			return true
		}
	}
	return x.forwards(&x.request, f, tunneled)
}

// receive waits up to timeout for the head of the final response, skipping interim ones. In an opaque tunnel, any
// byte is a response.
func (x *exchange) receive(r *response, timeout time.Duration) (arrived bool, err error) {
	for {
		if _, err := r.conn.Await(timeout); errors.Is(err, os.ErrDeadlineExceeded) {
			return false, nil
		} else if err != nil {
			return false, fmt.Errorf("no response: %w", err)
		}

		if x.facts.Opaque {
			return true, nil
		}
		if r.head.Fields == nil {
			r.head.Fields, x.response = x.response, nil
		}
		err := r.conn.ReadResponse(&r.head, x.request.Method)
		// Bytes that are not a response may be left over from the previous one, such as a body after HEAD.
		r.reused = r.reused && errors.Is(err, http1.ErrMalformed)
		switch {
		case err != nil:
			return false, err
		case r.head.Status == http.StatusSwitchingProtocols && !x.upgrade:
			return false, errors.New("unexpected protocol switch")
		case r.head.Status == http.StatusSwitchingProtocols || r.head.Status >= http.StatusOK:
			r.body = r.conn.Body(&r.head)
			return true, nil
		}
	}
}

// startUpload streams the request in the background, because the response may begin before the upload is complete.
func (x *exchange) startUpload(r *response, head []byte) {
	result, dst, tcp, sent := make(chan error, 1), r.conn.Conn, r.conn.TCP, x.metrics.of(r.Slot).sent
	x.upload = result
	go func() {
		w := &errorRecorder{Writer: dst}
		err := x.stream.Send(w, head, x.request.Length == http1.Chunked, func(n int) {
			sent.Add(float64(n))
			r.sent.Add(int64(n))
			x.lastProgress.Store(time.Now().UnixNano())
			if reason := r.CutOff(); reason != nil {
				x.badBody.Store(&reason)
				_ = tcp.Close()
			}
		})
		if err != nil && !w.failed { // the client's body broke off, so no response will come
			x.badBody.Store(new(err))
			_ = tcp.Close()
		}
		result <- err
	}()
}

// errorRecorder records whether the last write failed, to distinguish write errors from read errors.
type errorRecorder struct {
	io.Writer
	failed bool
}

func (w *errorRecorder) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.failed = err != nil
	return n, err
}

// uploading reports whether the upload is still reading from the client.
func (x *exchange) uploading() bool { return x.upload != nil && len(x.upload) == 0 }

// uploaded reports whether the whole request has been sent.
func (x *exchange) uploaded() bool {
	x.awaitUpload(uploadGrace)
	return !x.unread
}

func (x *exchange) awaitUpload(timeout time.Duration) {
	if x.upload == nil {
		return
	}
	select {
	case err := <-x.upload:
		x.upload, x.unread = nil, err != nil
	case <-time.After(timeout):
	}
}

// stopUpload waits for the upload goroutine to exit, and closes the client's connection if that takes longer
// than lingerTimeout. The upstream connection must already be closed.
func (x *exchange) stopUpload() {
	if x.awaitUpload(lingerTimeout); x.upload != nil {
		_ = x.tcp.Close()
		x.unread = <-x.upload != nil
	}
}
