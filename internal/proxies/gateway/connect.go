package gateway

import (
	"cmp"
	"context"
	"errors"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/traffic"
)

const established = "HTTP/1.1 200 Connection established\r\n"

// connect serves a CONNECT request, and reports whether the connection can carry another request.
func (p *peer) connect(ctx context.Context, t target) bool {
	p.unread = false // the request is complete: any further bytes are tunnel data, not a request body
	intercepts, err := p.intercepts(t.host)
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
	x := p.newTunnel(t)
	r, err := x.startTunnel(ctx)
	if err != nil {
		p.unread = p.conn.Buffered()
		return p.refuse(err, &x.failover)
	}
	reply := x.appendOrigin(appendFields(append(make([]byte, 0, 256), established...), &r.conn.Established), r.attempt)
	x.serveTunnel(ctx, r, append(reply, "\r\n"...))
	return false
}

func (p *peer) newTunnel(t target) *exchange {
	x := new(exchange)
	x.reset(p, t)
	x.facts.Opaque = true

	return x
}

// startTunnel is like openTunnel for a new tunnel. If the target keeps hanging up on the proxy of its session, it
// tries another. The session then moves only once the target has answered there.
func (x *exchange) startTunnel(ctx context.Context) (*response, error) {
	x.describe()
	x.avoidFailingProxy()

	return x.openTunnel(ctx)
}

// openTunnel tries proxies until one opens a tunnel to the target. If x.body holds a ClientHello, the target must also
// respond to it. The caller must pass the result to serveTunnel.
func (x *exchange) openTunnel(ctx context.Context) (*response, error) {
	err := x.run(ctx)
	x.dropPending(ctx)
	r := x.final
	if r == nil {
		x.endAvoidance(ctx, nil, false)
		return nil, cmp.Or(err, context.Canceled)
	}
	x.endTurn(ctx, r)

	if x.facts.Avoid == "" {
		x.moveIfDetoured(ctx, &r.attempt, x.body != nil)
	}
	x.final = nil
	x.err = nil // it may hold another proxy's whole refusal
	x.latest = r.attempt
	return r, nil
}

// serveTunnel sends the client the reply that accepts its tunnel, and relays until the tunnel ends. If the proxy
// returns nothing for a ClientHello, the tunnel moves to another proxy, which the client does not notice.
func (x *exchange) serveTunnel(ctx context.Context, r *response, reply []byte) {
	// The reply has what the client gets of this head, and the tunnel may stay open for hours.
	r.conn.Established = http1.Head{}

	m := x.newMonitor(ctx, false)
	_, _ = x.conn.Write(reply) // if this fails, so does the relay
	x.body = x.awaitHello(r.conn)
	if x.body == nil && !x.rules.Tunnel && x.carriesPlainHTTP() {
		r.result = traffic.Tunnel
		x.finish(ctx, r)
		x.intercept(ctx, x.target, nil)
		return
	}
	if x.body != nil {
		first := r
		first.state.Result = retry.Running
		x.update(first)
		x.write(ctx, first)

		var err error
		r, err = x.openTunnel(ctx)
		// Only the log and the statistics can name the outcome, because the client has its reply.
		switch {
		case errors.Is(err, context.Canceled):
			x.recordCanceled()
			return
		case err != nil:
			x.options.Log.InfoContext(ctx, "no proxy reached the target", "target", x.target.host, "reason", x.refusalOf(err, &x.failover).Code, "error", err)
			return
		case r != first:
			x.options.Log.InfoContext(ctx, "a tunnel returned no data; another proxy carries it", "target", x.target.host, "proxy", r.Proxy.Name, "failed", first.Proxy.Name)
		}
	}

	x.crawl.update(func(s *RunSummary) { s.Tunnels++ })
	x.metrics.of(r.Slot).requests.Inc()
	m.opening = r
	m.relay(r, x.body)
}
