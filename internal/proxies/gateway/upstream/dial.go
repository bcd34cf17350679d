// Package upstream opens and pools the gateway's connections through proxies.
package upstream

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	dialTimeout = 5 * time.Second
	// handshakeTimeout includes the proxy's own connection to the target.
	handshakeTimeout = 20 * time.Second
)

// Route describes a connection. Requests with equal routes can share one.
type Route struct {
	// Endpoint is the proxy's address and login. Placeholders in the login, such as {session}, are already filled
	// in.
	reservation.Endpoint
	// Target is the host:port to tunnel to. If it is empty, requests go to the proxy itself.
	Target string
	// ServerName, if set, starts TLS with the target.
	ServerName string
	// SkipVerify accepts any certificate of the target.
	SkipVerify bool
	// Header holds the header lines to add to a CONNECT request.
	Header string
	// Session identifies the client's session if the proxy is a rotating one, whose exit address can differ for
	// each connection. It makes the routes of different sessions unequal, so that they never share a connection.
	Session string
	// Owner, if set, is the only client connection that may use the connection.
	Owner http1.Socket
}

// Authorization returns the value of the Proxy-Authorization header, or an empty string.
func (r *Route) Authorization() string {
	if !r.hasLogin() {
		return ""
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(r.Username+":"+r.Password))
}

func (r *Route) hasLogin() bool { return r.Username != "" || r.Password != "" }

// UnreachableError is a failure to connect or log in to a proxy, for which the proxy itself is to blame. The
// target cannot be the cause, because the proxy has not been given the target yet. Failures of the gateway's own
// host, such as running out of file descriptors, do not have this type.
type UnreachableError struct{ error }

func (e UnreachableError) Unwrap() error { return e.error }

// handshake performs the handshakes that c's route requires on its new TCP connection: TLS with the proxy,
// CONNECT or SOCKS, and TLS with the target.
func (p *Pool) handshake(ctx context.Context, c *Conn) error {
	r, deadline := &c.route, time.Now().Add(min(handshakeTimeout, p.options.IdleTimeout))
	if limit, ok := ctx.Deadline(); ok && limit.Before(deadline) {
		deadline = limit
	}
	if r.Scheme == "https" {
		if err := p.startProxyTLS(ctx, c); err != nil {
			return UnreachableError{fmt.Errorf("TLS handshake with the proxy: %w", err)}
		}
	}
	if r.Target == "" {
		return nil
	}
	handshake := c.connect
	if r.Scheme == "socks5" {
		handshake = c.socks
	}
	c.ReadUntil(deadline)
	err := handshake()
	if c.ReadUntil(time.Time{}); err != nil || r.ServerName == "" {
		return err
	}
	return p.startTargetTLS(ctx, c, deadline)
}

// dial opens a TCP connection to a proxy. A failure is an UnreachableError, unless it was caused by DNS,
// cancellation or the gateway's own resource limits.
func (p *Pool) dial(ctx context.Context, address string) (http1.Socket, error) {
	conn, err := p.options.Dial(ctx, "tcp", address)
	if tcp, ok := conn.(http1.Socket); ok {
		return tcp, nil
	}
	if _, lookup := errors.AsType[*net.DNSError](err); lookup {
		return nil, err
	}
	for _, local := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRNOTAVAIL, syscall.EADDRINUSE, context.Canceled} {
		if errors.Is(err, local) {
			return nil, err
		}
	}
	return nil, UnreachableError{err}
}

// dialNetwork is the default of Options.Dial.
func dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	// TCP keep-alive costs four system calls per connection. The gateway's idle timeouts make it unnecessary.
	dialer := net.Dialer{Timeout: dialTimeout, KeepAlive: -1}

	ip, err := netip.ParseAddrPort(address)
	if err != nil {
		return dialer.DialContext(ctx, network, address)
	}

	// Most proxies have an IP address, which needs none of the resolver's work.
	conn, err := dialer.DialTCP(ctx, network, netip.AddrPort{}, ip)
	if err != nil {
		return nil, err
	}

	return conn, nil
}

func (p *Pool) startProxyTLS(ctx context.Context, c *Conn) error {
	secure := tls.Client(c.Unwrap(), p.proxyTLS(&c.route))
	c.Conn = http1.NewConn(secure, p.options.IdleTimeout)
	_ = secure.SetDeadline(time.Now().Add(dialTimeout)) // later reads and writes set their own
	return secure.HandshakeContext(ctx)
}

// proxyTLS returns the TLS configuration for an https proxy. It trusts the system's roots and r.CA.
func (p *Pool) proxyTLS(r *Route) *tls.Config {
	host, _, _ := net.SplitHostPort(r.Address)
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host}
	if r.CA == "" {
		return config
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if config.RootCAs, _ = p.roots.Get(r.CA); config.RootCAs == nil {
		if config.RootCAs, _ = x509.SystemCertPool(); config.RootCAs == nil {
			config.RootCAs = x509.NewCertPool()
		}
		config.RootCAs.AppendCertsFromPEM([]byte(r.CA))
		p.roots.Set(r.CA, config.RootCAs)
	}
	return config
}

func (c *Conn) connect() error {
	r := &c.route
	request := append(make([]byte, 0, 256), "CONNECT "+r.Target+" HTTP/1.1\r\nHost: "+r.Target+"\r\n"+r.Header...)
	if login := r.Authorization(); login != "" {
		request = http1.AppendField(request, "Proxy-Authorization", login)
	}
	if _, err := c.Write(append(request, "\r\n"...)); err != nil {
		return err
	}
	head, err := c.finalResponse(http.MethodConnect)
	if err != nil {
		return fmt.Errorf("no response to CONNECT: %w", err)
	}
	c.Established = head
	if r.hasLogin() {
		r.withholdText(&c.Established)
	}
	if head.Status >= http.StatusMultipleChoices {
		return c.refusal()
	}
	return nil
}

// finalResponse reads the head of a response, skipping interim ones.
func (c *Conn) finalResponse(method string) (head http1.Head, err error) {
	for err == nil && head.Status < http.StatusOK {
		err = c.ReadResponse(&head, method)
	}
	return head, err
}
