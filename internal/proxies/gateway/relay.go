package gateway

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/proxies/tunnel"
)

const (
	// A write of at most maxAlert bytes in a TLS tunnel is assumed to be a close alert or a ping. It is forwarded
	// at once, even if the tunnel gave up its slot (a lease on the proxy) while idle; see slots.Hold.
	maxAlert = 39
	// firstTurnFor is how long the turn that opened a tunnel is valid for its first request. Browsers open tunnels in
	// advance, and could otherwise send many first requests at once.
	firstTurnFor = 5 * time.Second
)

// monitor paces and judges the requests in a tunnel, and lets the broker end it. It closes the TCP connections
// directly, because closing a TLS connection can block.
type monitor struct {
	activity
	ending
	failover *failover
	upstream http1.Socket
	target   peekConn
	ctx      context.Context
	hold     *slots.Hold
	usage    tunnelUsage
	// opening is the attempt that opened the tunnel, until the statistics have its result.
	opening *response
	// reached is true once the target has sent a byte, and served once it has answered a request. Only the direction
	// from the target may access these and opening.
	reached, served bool
	closed          atomic.Bool
	// withheld is true once data has waited in vain for a turn or a slot, so that the target cannot have answered it.
	withheld atomic.Bool
}

// newMonitor returns the monitor of a tunnel that opens now. While the tunnel is idle, the broker may take its slot for
// another request (see slots.Hold), unless the tunnel is an upgraded HTTP connection.
func (f *failover) newMonitor(ctx context.Context, upgraded bool) *monitor {
	m := &monitor{ctx: ctx, failover: f, reached: upgraded, served: upgraded}
	m.activity = activity{clock: f.options.Clock, last: f.options.Clock.Now(), pinned: upgraded}
	m.usage = tunnelUsage{usage: usage{started: time.Now(), result: traffic.Tunnel}, failover: f}
	return m
}

// relay copies bytes in both directions until the tunnel ends, and then frees r's slot and connection. hello is what
// the client has already sent through r, or nil.
func (m *monitor) relay(r *response, hello []byte) {
	f := m.failover
	m.upstream = r.conn.TCP
	m.usage.slot = r.Slot
	m.target.Conn = r.conn.Conn.Conn
	m.hold = f.slots.Attach(f.slotRequest(), r.Slot, m)
	if hello != nil {
		m.Writing(true, hello)
		m.Written()
	}
	defer m.usage.finish()
	counters := f.metrics.of(r.Slot)
	defer m.hold.Release()
	defer f.pool.Discard(r.conn)
	early := r.conn.Detach()
	t := tunnel.New(f.conn.Conn, &m.target, f.conn.Detach(), f.options.IdleTimeout)
	t.Sent = counters.sent
	t.Received = counters.received
	t.Monitor = m
	t.Greeting = early
	t.Goroutines = f.goroutines
	t.Run()
	// A client can react to the target's alert before the target's connection has closed.
	m.conclude((t.TargetEnded() || m.targetClosed) && !m.finishing.Load())
}

// conclude judges the last request of a tunnel that has ended.
func (m *monitor) conclude(targetEnded bool) {
	f := m.failover
	// Targets close a connection that they have served when it has been idle, and that can cross a request. And a
	// client that sent nothing, or left at once, proves nothing about the proxy.
	waited, unanswered := m.unanswered()
	hungUp := targetEnded && !m.served && (unanswered || !m.reached)
	switch {
	case m.pinned, m.withheld.Load():
	case hungUp || unanswered && waited > f.overdueAfter():
		m.usage.result = traffic.TunnelFailed
		m.hold.Conclude(f.timedOut())
		f.recordFailure(f.latest, statusNoAnswer, "upstream_failed", "the tunnel ended without a response to its request")
		f.endAvoidance(m.ctx, nil, true)
	case m.served:
		m.hold.Conclude(slots.Result{Host: f.target.host, Answered: true, Took: m.responseTook()})
	}
	m.countOpening(m.usage.result)
}

// countOpening adds the tunnel to the statistics, unless that has been done.
func (m *monitor) countOpening(result traffic.Result) {
	if r := m.opening; r != nil {
		m.opening = nil
		m.failover.count(r.attempt, &usage{started: r.started, latency: r.latency, result: result})
	}
}

// Writing implements tunnel.Monitor. It blocks while a request waits for its turn, or the tunnel for a slot.
func (m *monitor) Writing(toTarget bool, data []byte) int {
	if toTarget && m.finishing.Load() {
		// The client will repeat this request, so the target must not get it.
		_ = m.upstream.Close()
		return len(data)
	}
	seen := m.observe(toTarget, data)
	m.usage.transfer(toTarget, seen.bytes)
	turns := seen.requests
	if (seen.bytes > maxAlert || !m.tls || turns > 0) && m.awaitSlot() {
		turns--
	}
	switch {
	case m.pinned:
	case !toTarget:
		m.beforeResponse(seen)
	case seen.requests > 0:
		m.beforeRequest(seen, turns)
	}
	return seen.bytes
}

func (m *monitor) beforeRequest(seen observation, turns int) {
	f := m.failover
	if seen.previousTook > 0 {
		m.hold.Conclude(slots.Result{Host: f.target.host, Answered: true, Took: seen.previousTook})
	}
	if m.refusesStream(seen) {
		return
	}
	if seen.total == seen.requests && time.Since(m.usage.started) < firstTurnFor {
		turns--
	}
	for range turns {
		paced, err := m.awaitPace()
		if m.afterWait(paced, err); err != nil {
			return
		}

		waited, err := m.hold.AwaitTurn(m.ctx)
		f.countWait(WaitSetting, waited)

		if m.afterWait(waited, err); err != nil {
			return
		}
	}
	m.forwarded()
}

// awaitPace makes a request in the tunnel follow what other requests have shown of the site's limit.
func (m *monitor) awaitPace() (time.Duration, error) {
	f := m.failover
	if f.inPlainMode() || !f.pacing.isLimiting(f.target.host, true) {
		return 0, nil
	}

	r := f.slotRequest().On(m.usage.slot.Proxy.UID)
	r.Session = ""
	r.Client = m

	started := time.Now()
	t, err := f.awaitTurn(m.ctx, r, nil)
	f.pacing.cancel(m.ctx, t)

	// The tunnel cannot carry a refusal, so the site gives its own.
	if _, refused := errors.AsType[*slots.Refusal](err); refused {
		err = nil
	}

	return time.Since(started), err
}

func (m *monitor) beforeResponse(seen observation) {
	f := m.failover
	m.usage.slot.Delivered()

	if !m.reached {
		m.reached = true
		f.slots.Blame(f.attempts.Blame(&f.facts).Suspects, f.target.host, m.usage.slot)
	}
	if seen.answered && !m.served {
		m.served = true
		m.countOpening(traffic.Tunnel)
		f.endAvoidance(m.ctx, &f.latest, true)
	}
	if f.rules.RequestsPerTunnel > 0 && seen.total >= f.rules.RequestsPerTunnel {
		m.endAfterResponse(minEndQuiet)
	}
	m.finishIfComplete(seen)
}

// awaitSlot reports whether the tunnel had to get a slot again.
func (m *monitor) awaitSlot() bool {
	resumed, waited, err := m.hold.Resume(m.ctx)
	m.afterWait(waited, err)
	return resumed
}

// afterWait counts a wait for a slot or a turn, and aborts the tunnel if the wait failed.
func (m *monitor) afterWait(waited time.Duration, err error) {
	f := m.failover
	if waited > 0 {
		f.addTraffic(m.usage.slot, &traffic.Event{Wait: waited})
	}
	if _, refused := errors.AsType[*slots.Refusal](err); refused {
		_ = f.refusalOf(err, f) // only counts it: an open tunnel cannot carry an error
	}
	if err != nil {
		m.withheld.Store(true)
		m.Abort()
	}
}

// Gone implements slots.Tunnel. It is called while a request waits, so nothing reads from the client. A client that
// gives up closes its connection, or first sends an alert.
func (m *monitor) Gone() bool {
	var next [recordHeader]byte
	n, closed := http1.Pending(m.failover.tcp, next[:])
	alerted := n == recordHeader && (next[0] == tlsAlert || next == [recordHeader]byte{applicationData, 3, 3, 0, alert13})
	// Without TLS, a client may close its side as soon as it has sent a request.
	return m.closed.Load() || m.target.ended.Load() || m.tls && (closed || alerted)
}

// Close implements slots.Tunnel.
func (m *monitor) Close() {
	m.closed.Store(true)
	_, _ = m.failover.tcp.Close(), m.upstream.Close()
}

// Abort implements slots.Tunnel and tunnel.Monitor.
func (m *monitor) Abort() {
	_ = m.failover.tcp.SetLinger(0)
	m.Close()
}
