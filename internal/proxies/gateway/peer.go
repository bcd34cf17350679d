package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/socks"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// tlsHandshake is the first byte of a TLS connection, and socks4 is the first byte of a SOCKS4 request.
	tlsHandshake = 0x16
	socks4       = 4
	// lingerTimeout is how long the gateway discards the rest of an unread request before it closes the
	// connection. Closing at once would reset the connection, and the client could miss the response.
	lingerTimeout = 2 * time.Second
)

// peer is a client's connection.
type peer struct {
	*Gateway
	tcp  http1.Socket
	conn *http1.Conn
	// address is the client's IP address. It is empty until clientKey needs it.
	address string
	// idle is true between requests.
	idle atomic.Bool
	// unread is true if the client may still be sending a request.
	unread bool
	// seen is when Gone last found the client connected.
	seen time.Time

	// login is the client's current login. authorization is the latest Proxy-Authorization header, stored so
	// that a repeated header is not parsed again.
	login         *login
	authorization string
	routing       routing
	// crawl is the run of `fairlead connect` that the connection belongs to, or nil.
	crawl *run
	// intercepted is the target of all requests inside an intercepted tunnel.
	intercepted *target
	// rules are those of the current request's target.
	rules reservation.Rules
	// pins holds, by host, the upstream connections that are authenticated for this client connection.
	pins map[string]pin

	// request, response and scratch are reused from one request to the next.
	request  http1.Head
	response []http1.Field
	scratch  []byte
}

func (g *Gateway) newPeer(tcp http1.Socket) *peer {
	p := &peer{Gateway: g, tcp: tcp, conn: http1.NewConn(http1.Direct(tcp), g.options.IdleTimeout)}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.peers[p] = struct{}{}
	return p
}

// serve detects the client's protocol from its first byte, and serves the connection with that protocol.
func (p *peer) serve(ctx context.Context) {
	first, ok := p.awaitRequest()
	if ok && p.options.TLS != nil && (first == tlsHandshake || !p.mayOmitTLS()) {
		if first != tlsHandshake {
			p.unread = true
			p.refuse(invalidRequest("this gateway requires TLS: use an https:// proxy URL, or `fairlead connect`"), nil)
			return
		}
		if ok = p.startTLS(ctx, p.options.TLS) == nil; ok {
			first, ok = p.awaitRequest()
		}
	}
	switch {
	case !ok:
	case first == socks.Version:
		p.serveSOCKS(ctx)
	case first == socks4:
		_, _ = p.conn.Write([]byte{0, 91, 0, 0, 0, 0, 0, 0}) // request rejected
	case first == tlsHandshake:
		p.unread = true
		p.refuse(invalidRequest("this gateway does not serve TLS: use an http:// proxy URL"), nil)
	default:
		p.serveHTTP(ctx)
	}
}

// serveHTTP serves requests until the connection cannot be reused.
func (p *peer) serveHTTP(ctx context.Context) {
	for {
		p.conn.ReadUntil(time.Now().Add(headerTimeout))
		err := p.conn.ReadRequest(&p.request)
		p.conn.ReadUntil(time.Time{})
		if errors.Is(err, http1.ErrMalformed) || errors.Is(err, http1.ErrTooLarge) {
			p.unread, p.request = true, http1.Head{}
			p.refuse(err, nil)
		}

		// If the shutdown begins during this request, the response may already have promised to keep the connection.
		last := p.draining.Load()
		if err != nil || !p.handle(ctx) || last || p.request.Close || p.unread {
			return
		}

		p.forgetHeads()

		if _, ok := p.awaitRequest(); !ok {
			return
		}
	}
}

// handle serves p.request, and reports whether the connection can carry another.
func (p *peer) handle(ctx context.Context) bool {
	p.unread = p.request.Length != 0
	p.restoreLogin()

	switch {
	case !p.refreshNetworkLogin():
		return false // the client's next connection gets a 407
	case p.asksFor(PathCA):
		return p.serveCA(ctx)
	case p.asksFor(PathRun):
		return p.serveRun(ctx)
	}

	t, err := parseTarget(&p.request, p.intercepted)
	if err == nil && p.intercepted == nil {
		err = p.authenticate()
	}
	if err != nil {
		return p.refuse(err, nil)
	}
	switch err := p.applyTarget(ctx, t.host); {
	case errors.Is(err, errBlocked):
		return p.refuseBlocked(t.host)
	case err != nil:
		return p.refuse(err, &failover{peer: p, target: t})
	case p.request.Method == http.MethodConnect:
		return p.connect(ctx, t)
	}
	return p.forward(ctx, t)
}

// closing reports whether the current request is the connection's last.
func (p *peer) closing() bool { return p.request.Close || p.unread || p.draining.Load() }

func (p *peer) awaitRequest() (first byte, ok bool) {
	p.idle.Store(true)
	defer p.idle.Store(false)

	timeout := p.options.IdleTimeout
	if p.draining.Load() {
		timeout = p.options.ShutdownDelay
	}

	first, err := p.conn.Await(timeout)
	return first, err == nil
}

func (p *peer) startTLS(ctx context.Context, config *tls.Config) error {
	secure := tls.Server(p.conn.Unwrap(), config)
	p.conn = http1.NewConn(secure, p.options.IdleTimeout)
	_ = secure.SetDeadline(time.Now().Add(headerTimeout)) // later reads and writes set their own
	return secure.HandshakeContext(ctx)
}

// Gone reports whether the client has disconnected. It reads from the connection, so it must not be called while
// another goroutine is reading.
func (p *peer) Gone() bool {
	_, err := p.conn.Await(time.Millisecond)

	gone := err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
	if !gone {
		p.seen = time.Now()
	}

	return gone
}

// abort resets the connection, so that the client cannot mistake the close for the normal end of a response.
func (p *peer) abort() {
	_ = p.tcp.SetLinger(0)
	_ = p.tcp.Close()
}

func (p *peer) close() {
	for _, pinned := range p.pins {
		p.pool.CloseOwned(pinned.uid, p.tcp)
	}
	p.conn.Detach()
	if p.unread && p.tcp.CloseWrite() == nil {
		_ = p.tcp.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.Copy(io.Discard, p.tcp)
	}
	_ = p.conn.Close()
}
