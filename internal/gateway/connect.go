package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/fairlead/internal/pkg/traffic"
)

const established = "HTTP/1.1 200 Connection established\r\n"

// connect serves a CONNECT request, and reports whether the connection can carry another request.
func (p *peer) connect(ctx context.Context, t target) bool {
	p.unread = false // the request is complete: any further bytes are tunnel data, not a request body
	intercepts, err := p.intercepts(ctx, t.host)
	if err != nil {
		return p.refuse(err, &failover{peer: p, target: t})
	}
	if intercepts {
		// Upstream connections are shared only if their CONNECT headers are equal. Leave out User-Agent as well as
		// Host, so that clients with different user agents can share a connection.
		t.header = string(appendFields(nil, &p.request, "Host", "User-Agent"))
		p.intercept(ctx, t, []byte(established+"\r\n"))
		return false
	}
	t.header = string(appendFields(nil, &p.request, "Host"))
	f := &failover{peer: p, target: t}
	r, err := f.openTunnel(ctx, nil, nil)
	if err != nil {
		p.unread = p.conn.Buffered()
		return p.refuse(err, f)
	}
	reply := f.appendOrigin(appendFields(append(make([]byte, 0, 256), established...), &r.conn.Established), r.attempt)
	f.serveTunnel(ctx, r, append(reply, "\r\n"...))
	return false
}

// openTunnel tries proxies until one opens a tunnel to the target. If hello is set, the target must also respond to
// it. The first attempt is r, unless that is nil. The caller must pass the result to serveTunnel or monitor.relay.
func (f *failover) openTunnel(ctx context.Context, r *response, hello []byte) (*response, error) {
	o := &opener{failover: f, hello: hello, retry: true}
	for previous := r; r != nil || o.retry && f.attempts < maxAttempts; r = nil {
		if r == nil {
			a, err := f.next(ctx, false)
			if err != nil {
				return nil, f.finalError(err)
			}
			r = &response{attempt: a, usage: usage{started: time.Now()}}
		}
		if winner := f.connectFirst(ctx, o, r); winner != nil {
			if winner != previous {
				o.moveSession(ctx, winner.attempt)
			}
			return winner, nil
		}
	}
	return nil, cmp.Or(f.err, context.Canceled)
}

// serveTunnel sends the client the reply that accepts its tunnel, and relays until the tunnel ends. If the proxy
// returns nothing for a ClientHello, the tunnel moves to another proxy, which the client does not notice.
func (f *failover) serveTunnel(ctx context.Context, r *response, reply []byte) {
	f.metrics.of(r.Slot).requests.Inc()
	m := f.newMonitor(ctx, r, false)
	_, _ = f.conn.Write(reply) // if this fails, so does the relay
	if hello := f.awaitHello(r.conn); hello != nil {
		var err error
		r, err = m.greet(r, hello)
		if err != nil {
			// Only the log and the statistics can name the cause, because the client has its reply.
			if !errors.Is(err, context.Canceled) {
				f.options.Log.InfoContext(ctx, "no proxy reached the target", "target", f.target.host, "reason", f.refusalOf(err, f).Code, "error", err)
			}
			return
		}
	}
	r.result = traffic.Tunnel
	f.count(r.attempt, &r.usage)
	m.relay(r)
}

// opener is the connector of an opaque tunnel.
type opener struct {
	*failover
	hello []byte
	// retry is false once no other proxy can help.
	retry bool
}

func (o *opener) connect(ctx context.Context, r *response) (err error) {
	if r.conn == nil {
		route := o.route(r.attempt)
		route.Target, route.Header = o.target.authority, o.target.header
		r.conn, err = o.pool.Dial(ctx, &r.Proxy, route, o.wireMeter(r.Slot))
		r.latency = time.Since(r.started)
	}
	if err != nil || o.hello == nil {
		return err
	}
	if err := o.pool.Greet(ctx, r.conn, o.hello); err != nil {
		return fmt.Errorf("the tunnel returned no data: %w", err)
	}
	return nil
}

// moveSession moves the session to the proxy that opened its tunnel, if that is not its own. If the client already
// has its reply, the session's next response reports the move.
func (o *opener) moveSession(ctx context.Context, a attempt) {
	if !a.detour {
		return
	}
	o.moved = o.cause
	o.slots.MoveSession(ctx, o.slotRequest(), a.Slot)
	if o.hello != nil {
		o.slots.AnnounceMove(o.slotRequest(), a.Slot, o.cause)
	}
}

func (o *opener) connectFailed(ctx context.Context, r *response, err error) bool {
	r.result = traffic.Failed
	o.retry = o.fail(ctx, r.attempt, err) && !o.Gone()
	return o.retry
}

func (o *opener) finish(r *response) {
	if r.conn != nil {
		o.pool.Discard(r.conn)
	}
	o.slots.Put(r.Slot)
	if r.result == traffic.Failed {
		r.result = traffic.TunnelFailed
	}
	o.count(r.attempt, &r.usage)
	o.logAccess("tunnel", r.Slot, &r.usage, 0)
}

func (o *opener) obsolete() bool {
	o.retry = !o.Gone()
	return !o.retry
}
