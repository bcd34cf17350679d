package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/cmd/connect/capture"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

const (
	// firstRequestTimeout allows for the connections that browsers open in advance.
	firstRequestTimeout = 90 * time.Second
	// noTimeout applies after the first request, because the gateway then closes an idle connection.
	noTimeout = 365 * 24 * time.Hour
	// lingerTimeout is how long the rest of a request is discarded. Closing at once would reset the connection, and
	// the client could miss the response.
	lingerTimeout = 2 * time.Second
	acceptPause   = 50 * time.Millisecond
	lastAccept    = 10 * time.Millisecond
	warnInterval  = 30 * time.Second
)

// relay gives each client connection its own connection to the gateway. It replaces the login of each request, and
// does not parse responses, so the gateway's behaviour reaches the client unchanged.
type relay struct {
	gateway *remote
	// password is "" if clients need none.
	password string
	// requirePassword is the flag --require-password.
	requirePassword bool
	routes          *routes
	trust           *trust
	capture         *capture.Capture
	log             *notices

	// maxWait is how long a request waits for the gateway, and down is true during an outage that has been reported.
	maxWait time.Duration
	down    atomic.Bool

	warnings rate.Sometimes
	// connections counts those to the gateway, and bytes what they have carried.
	connections, bytes atomic.Int64
	use                use
}

// crawler is a client's connection.
type crawler struct {
	*http1.Conn
	program
	tcp *net.TCPConn
	// to is the address that a captured connection was meant for.
	to netip.AddrPort
}

func newRelay(gateway *remote, listener netip.AddrPort, t *trust, log *notices) *relay {
	routes := &routes{rules: rules{gatewayAddress: gateway.url.Host}, gateway: gateway, listener: listener, log: log}
	routes.services.Limit = maxRemembered
	routes.public.Limit = maxRemembered

	return &relay{
		gateway: gateway, routes: routes, trust: t, log: log, capture: &capture.Capture{Listener: listener, Policy: routes},
		maxWait: slots.MaxTurnWait, warnings: rate.Sometimes{Interval: warnInterval},
	}
}

// serve serves the TCP listener l until ctx is canceled, and then closes it and all connections. What a client has sent
// just before it exited is still delivered.
func (r *relay) serve(ctx context.Context, l net.Listener) {
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()

	var clients sync.WaitGroup
	defer clients.Wait()

	context.AfterFunc(ctx, func() {
		time.AfterFunc(lastAccept, func() { _ = l.Close() })
		time.AfterFunc(lingerTimeout, cancel)
	})

	for {
		conn, err := l.Accept()
		if tcp, ok := conn.(*net.TCPConn); ok {
			clients.Go(func() { r.serveClient(work, tcp) })
			continue
		}
		if ctx.Err() != nil {
			return
		}
		r.warnings.Do(func() { r.log.warn(err.Error()) }) // usually the limit on open files
		time.Sleep(acceptPause)
	}
}

func (r *relay) serveClient(ctx context.Context, tcp *net.TCPConn) {
	defer func() { _ = tcp.Close() }()
	defer context.AfterFunc(ctx, func() { abort(tcp) })()

	r.use.add(1)
	defer r.use.add(-1)

	origin, redirected := r.capture.Origin(addressOf(tcp.RemoteAddr()))
	c := &crawler{Conn: http1.NewConn(tcp, noTimeout), tcp: tcp, to: origin.To}
	c.pid = origin.PID
	c.name = nameOf(origin.PID)
	c.captured = redirected && origin.To != r.routes.listener

	if c.captured {
		r.serveCaptured(ctx, c)
	} else {
		r.serveRequests(ctx, c)
	}
}

// serveRequests serves a connection that carries HTTP.
func (r *relay) serveRequests(ctx context.Context, c *crawler) {
	var request http1.Head

	c.ReadUntil(time.Now().Add(firstRequestTimeout))
	err := c.ReadRequest(&request)
	c.ReadUntil(time.Time{})

	if errors.Is(err, http1.ErrMalformed) || errors.Is(err, http1.ErrTooLarge) {
		refuse(c.tcp, http.StatusBadRequest, "invalid_request", err.Error())
	}

	if err != nil {
		return
	}

	if _, ok := r.optionsOf(c, &request); !ok {
		refuse(c.tcp, http.StatusProxyAuthRequired, "unauthorized", "the password of this run is missing or wrong; if the client cannot send it, pass --no-password")

		return
	}

	// A client may use one connection to its proxy for a site, and then for its own network.
	direct := r.directAddress(ctx, c, &request)
	if direct == "" {
		direct = r.serveThroughGateway(ctx, c, &request)
	}

	if direct != "" {
		r.serveDirectly(ctx, c, &request, direct)
	}
}

// serveThroughGateway passes on request and those that follow it. At one that is to go directly, it returns its address.
func (r *relay) serveThroughGateway(ctx context.Context, c *crawler, request *http1.Head) (direct string) {
	gateway, err := r.dialGateway(ctx, c)
	if err != nil {
		refuse(c.tcp, http.StatusBadGateway, "gateway_unreachable", err.Error())

		return ""
	}

	continues := pump(ctx, c, gateway, &r.bytes, func(up *upstream) bool {
		for direct == "" && r.sendRequest(up, c, request) && c.ReadRequest(request) == nil {
			if _, ok := r.optionsOf(c, request); ok {
				direct = r.directAddress(ctx, c, request)
			}
		}

		return direct != ""
	})
	if !continues {
		return ""
	}

	return direct
}

// sendRequest passes on a request if it has the password, and reports whether another may follow.
func (r *relay) sendRequest(up *upstream, c *crawler, request *http1.Head) bool {
	options, ok := r.optionsOf(c, request)
	if !ok {
		return false
	}

	target := request.Target
	if c.captured {
		target = "http://" + strings.TrimSuffix(c.describe(sentHTTP, request.Get("Host")).authority(), ":80") + target
	}

	intercept := r.trust.defaultOption()
	if request.Method == http.MethodConnect {
		intercept = r.trust.optionFor(c.program, target)
	}

	head := r.gateway.appendLogin(requestHead(request, target), options+","+intercept)

	if request.Method != http.MethodConnect && !isWebSocket(request) {
		body := c.Body(request)

		return body.Send(up, append(head, "\r\n"...), request.Length == http1.Chunked, func(int) {}) == nil
	}

	// What follows is not HTTP, unless the request is refused. The gateway must then close the connection, because a
	// second attempt on it would keep the client's login.
	if _, err := up.Write(append(head, "Connection: close\r\n\r\n"...)); err == nil {
		r.sendTunnel(up, c, c, target, intercept)
	}

	return false
}

// sendTunnel copies data, which c sends, until either side closes.
func (r *relay) sendTunnel(up *upstream, c *crawler, data io.Reader, authority, option string) {
	if option != optionIntercept {
		_, _ = io.Copy(up, data)

		return
	}

	h := &handshake{Writer: up, trust: r.trust, key: c.key(), authority: authority}
	_, _ = io.Copy(h, data)

	if !up.ended.Load() {
		h.clientClosed()
	}
}

func isWebSocket(request *http1.Head) bool {
	return request.Lists("upgrade") && strings.EqualFold(request.Get("Upgrade"), "websocket")
}

// requestHead returns the head of a request with another target, and without a login or the empty line that ends it.
func requestHead(request *http1.Head, target string) []byte {
	version := "HTTP/1.1"
	if request.Old {
		version = "HTTP/1.0"
	}

	head := fmt.Appendf(nil, "%s %s %s\r\n", request.Method, target, version)
	for _, f := range request.Fields {
		if !f.Is("Proxy-Authorization") {
			head = http1.AppendField(head, f.Name, f.Value)
		}
	}

	return head
}

func addressOf(a net.Addr) netip.AddrPort {
	address, _ := netip.ParseAddrPort(a.String()) // that of a TCP connection is valid

	return address
}

// refuse responds to a request as the gateway would, and ends the connection.
func refuse(tcp *net.TCPConn, status int, code, message string) {
	body := "fairlead connect: " + message + "\n"
	head := http1.AppendField(http1.AppendStatus(nil, status, http.StatusText(status)), "Fairlead-Error", code)
	if status == http.StatusProxyAuthRequired {
		head = http1.AppendField(head, "Proxy-Authenticate", `Basic realm="fairlead connect"`)
	}
	head = append(http1.AppendFraming(head, int64(len(body))), "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"...)
	_ = tcp.SetDeadline(time.Now().Add(lingerTimeout))
	_, _ = tcp.Write(append(head, body...))
	_ = tcp.CloseWrite()
	_, _ = io.Copy(io.Discard, tcp)
}

// abort resets a connection, so that the client cannot mistake a truncated response for a complete one.
func abort(tcp *net.TCPConn) {
	_ = tcp.SetLinger(0)
	_ = tcp.Close()
}
