package gateway

import (
	"context"
	"net"

	"example.com/fairlead/internal/gateway/slots"
	"example.com/fairlead/internal/gateway/upstream"
	"example.com/fairlead/internal/tunnel"
)

const established = "HTTP/1.1 200 Connection established\r\n"

// connect serves a CONNECT request, and reports whether the connection can carry another request.
func (p *peer) connect(ctx context.Context, t target) bool {
	p.unread = false // whatever follows belongs to the tunnel
	if p.login.intercept {
		if err := p.checkInterception(ctx); err != nil {
			return p.refuse(err, nil)
		}
		// The User-Agent would keep clients from sharing upstream connections.
		t.header = string(appendFields(nil, &p.request, "Host", "User-Agent"))
		p.intercept(ctx, t, []byte(established+"\r\n"))
		return false
	}
	t.header = string(appendFields(nil, &p.request, "Host"))
	f := &failover{peer: p, target: t}
	conn, err := f.openTunnel(ctx)
	if err != nil {
		p.unread = p.conn.Buffered()
		return p.refuse(err, f)
	}
	defer p.slots.Put(f.latest.Slot)
	reply := f.appendOrigin(appendFields(append(make([]byte, 0, 256), established...), &conn.Established), f.latest)
	p.relay(f.latest.Slot, conn, append(reply, "\r\n"...), true)
	return false
}

// openTunnel tries one proxy after another. The caller must put back the slot of f.latest.
func (f *failover) openTunnel(ctx context.Context) (*upstream.Conn, error) {
	for f.attempts < maxAttempts {
		a, err := f.next(ctx, false)
		if err != nil {
			return nil, f.failure(err)
		}
		route := f.route(a)
		route.Target, route.Header = f.target.authority, f.target.header
		conn, err := f.pool.Dial(ctx, &a.Proxy, route)
		if err == nil {
			f.metrics.of(a.Slot).requests.Inc()
			f.served(ctx, a)
			return conn, nil
		}
		retry := f.fail(ctx, a, err)
		if f.slots.Put(a.Slot); !retry || f.Gone() {
			break
		}
	}
	return nil, f.err
}

// relay sends a reply, and then copies bytes in both directions until the tunnel ends. It
// discards conn. If evictable is true, the tunnel makes way for other requests while it is idle.
func (p *peer) relay(s *slots.Slot, conn *upstream.Conn, reply []byte, evictable bool) {
	defer p.pool.Discard(conn)
	early := conn.Detach()
	if _, err := p.conn.Write(append(reply, early...)); err != nil {
		return
	}
	counters := p.metrics.of(s)
	counters.received.Add(float64(len(early)))
	monitor := &monitor{peer: p, upstream: conn.TCP, activity: activity{clock: p.options.Clock, last: p.options.Clock.Now(), pinned: !evictable}}
	t := tunnel.New(p.conn.Conn, conn.Conn.Conn, p.conn.Detach(), p.options.IdleTimeout)
	t.Sent, t.Received, t.Monitor = counters.sent, counters.received, monitor
	p.slots.Attach(s, monitor)
	t.Run()
}

// monitor connects a tunnel with the broker. It closes the TCP connections directly, because
// closing a TLS connection can block.
type monitor struct {
	activity
	peer     *peer
	upstream *net.TCPConn
}

// Close implements slots.Tunnel.
func (m *monitor) Close() { _, _ = m.peer.tcp.Close(), m.upstream.Close() }

// Abort implements slots.Tunnel and tunnel.Monitor.
func (m *monitor) Abort() {
	m.peer.abort()
	_ = m.upstream.Close()
}
