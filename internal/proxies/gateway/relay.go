package gateway

import (
	"context"
	"errors"
	"net"
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/traffic"
	"example.com/fairlead/internal/proxies/tunnel"
)

// A write of at most maxAlert bytes in a TLS tunnel is assumed to be a close alert or a ping. It is forwarded
// at once, even if the tunnel gave up its slot (a lease on the proxy) while idle; see slots.Hold.
const maxAlert = 39

// monitor reports a tunnel's activity to the broker and lets the broker close the tunnel. It closes the TCP
// connections directly, because closing a TLS connection can block.
type monitor struct {
	activity
	failover *failover
	upstream *net.TCPConn
	ctx      context.Context
	hold     *slots.Hold
	usage    tunnelUsage
	// answered is true once the target has sent a byte. Only the direction from the target may access it.
	answered bool
}

// newMonitor returns the monitor of a tunnel that opens now. While the tunnel is idle, the broker may take its slot for
// another request (see slots.Hold), unless the tunnel is an upgraded HTTP connection.
func (f *failover) newMonitor(ctx context.Context, upgraded bool) *monitor {
	m := &monitor{ctx: ctx, failover: f, answered: upgraded, activity: activity{clock: f.options.Clock, last: f.options.Clock.Now(), pinned: upgraded}}
	m.usage = tunnelUsage{usage: usage{started: time.Now(), result: traffic.Tunnel}, failover: f}
	return m
}

// relay copies bytes in both directions until the tunnel ends, and then frees r's slot and connection. hello is what
// the client has already sent through r, or nil.
func (m *monitor) relay(r *response, hello []byte) {
	f := m.failover
	m.upstream, m.usage.slot = r.conn.TCP, r.Slot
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
	t := tunnel.New(f.conn.Conn, r.conn.Conn.Conn, f.conn.Detach(), f.options.IdleTimeout)
	t.Sent, t.Received, t.Monitor, t.Greeting = counters.sent, counters.received, m, early
	t.Goroutines = f.goroutines
	t.Run()

	// A client that sent nothing, or left at once, proves nothing about the proxy.
	if !m.answered && (t.TargetEnded() || m.usage.sent.Load() > 0 && time.Since(m.usage.started) > f.overdueAfter()) {
		f.slots.Unanswered(r.Slot, f.target.host)
	}
}

// Writing implements tunnel.Monitor. If the tunnel gave up its slot while idle (see slots.Hold), Writing blocks
// until the tunnel has a slot again.
func (m *monitor) Writing(toTarget bool, data []byte) {
	f := m.failover
	m.activity.Writing(toTarget, data)
	m.usage.transfer(toTarget, len(data))
	if !toTarget && !m.answered {
		m.answered = true
		f.slots.Served(m.usage.slot, f.target.host, f.suspects)
	}
	if len(data) > maxAlert || !m.tls {
		m.awaitSlot()
	}
}

// awaitSlot aborts the tunnel if it cannot continue within Options.Wait.
func (m *monitor) awaitSlot() {
	f := m.failover
	waited, err := m.hold.Resume(m.ctx)
	if waited > 0 {
		f.addTraffic(m.usage.slot, &traffic.Event{Wait: waited})
	}
	if _, refused := errors.AsType[*slots.Refusal](err); refused {
		_ = f.refusalOf(err, f) // only counts it: an open tunnel cannot carry an error
	}
	if err != nil {
		m.Abort()
	}
}

// Close implements slots.Tunnel.
func (m *monitor) Close() { _, _ = m.failover.tcp.Close(), m.upstream.Close() }

// Abort implements slots.Tunnel and tunnel.Monitor.
func (m *monitor) Abort() {
	m.failover.abort()
	_ = m.upstream.Close()
}
