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
	"strings"
	"syscall"
	"time"

	"example.com/fairlead/internal/gateway/http1"
	"example.com/fairlead/internal/pkg/reservation"
)

const (
	dialTimeout = 5 * time.Second
	// handshakeTimeout includes the proxy's own connection to the target.
	handshakeTimeout = 20 * time.Second
	// maxExplanation is how much of the body of a proxy's refusal is passed on.
	maxExplanation = 512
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
	// Header holds the header lines to add to a CONNECT request.
	Header string
	// Session identifies the client's session if the proxy is a rotating one, whose exit address can differ for
	// each connection. It makes the routes of different sessions unequal, so that they never share a connection.
	Session string
	// Owner, if set, is the only client connection that may use the connection.
	Owner *net.TCPConn
}

// Authorization returns the value of the Proxy-Authorization header, or an empty string.
func (r *Route) Authorization() string {
	if r.Username == "" && r.Password == "" {
		return ""
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(r.Username+":"+r.Password))
}

// UnreachableError is a failure to connect or log in to a proxy, for which the proxy itself is to blame. The
// target cannot be the cause, because the proxy has not been given the target yet. Failures of the gateway's own
// host, such as running out of file descriptors, do not have this type.
type UnreachableError struct{ error }

func (e UnreachableError) Unwrap() error { return e.error }

// CertificateError means that the target's certificate is invalid.
type CertificateError struct{ error }

// RefusedError is a proxy's refusal of a CONNECT request.
type RefusedError struct {
	Head *http1.Head
	// Explanation is the start of the body. It is empty if the body is HTML.
	Explanation string
}

func (e *RefusedError) Error() string {
	text := strings.TrimSpace(fmt.Sprintf("CONNECT returned HTTP %d %s", e.Head.Status, e.Head.Reason))
	if e.Explanation != "" {
		text += ": " + e.Explanation
	}
	return text
}

// handshake performs the handshakes that c's route requires on its new TCP connection: TLS with the proxy,
// CONNECT or SOCKS, and TLS with the target.
func (p *Pool) handshake(ctx context.Context, c *Conn) error {
	r, deadline := &c.route, time.Now().Add(min(handshakeTimeout, p.options.IdleTimeout))
	if r.Scheme == "https" {
		if err := p.startTLS(ctx, c, p.proxyTLS(r), time.Now().Add(dialTimeout)); err != nil {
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
	// TLS session resumption is deliberately not enabled. If a TLS session were resumed through another proxy, the
	// target could tell that both exit addresses belong to the same client.
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: r.ServerName, RootCAs: p.options.TargetRoots, NextProtos: []string{"http/1.1"}}
	err = p.startTLS(ctx, c, config, deadline)
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return CertificateError{fmt.Errorf("the certificate of %s is invalid: %w", r.ServerName, invalid.Err)}
	} else if err != nil {
		return fmt.Errorf("TLS handshake with %s: %w", r.ServerName, err)
	}
	return nil
}

// dial opens a TCP connection to a proxy. A failure is an UnreachableError, unless it was caused by DNS,
// cancellation or the gateway's own resource limits.
func dial(ctx context.Context, address string) (*net.TCPConn, error) {
	// Disable TCP keep-alive, which costs four system calls per connection. The gateway's idle timeouts make it
	// unnecessary.
	conn, err := (&net.Dialer{Timeout: dialTimeout, KeepAlive: -1}).DialContext(ctx, "tcp", address)
	if tcp, ok := conn.(*net.TCPConn); ok {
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

func (p *Pool) startTLS(ctx context.Context, c *Conn, config *tls.Config, deadline time.Time) error {
	secure := tls.Client(c.Unwrap(), config)
	c.Conn = http1.NewConn(secure, p.options.IdleTimeout)
	_ = secure.SetDeadline(deadline) // later reads and writes set their own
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
	head := &c.Established
	for head.Status < http.StatusOK {
		if err := c.ReadResponse(head, http.MethodConnect); err != nil {
			return fmt.Errorf("no response to CONNECT: %w", err)
		}
	}
	if head.Status < http.StatusMultipleChoices {
		return nil
	}
	refused := &RefusedError{Head: head}
	if !strings.Contains(head.Get("Content-Type"), "html") {
		body := c.Body(head)
		// Wait only briefly for the body. Many proxies send no Content-Length and leave the connection open, so
		// the end of the body cannot be detected.
		text := body.Peek(maxExplanation, 100*time.Millisecond)
		refused.Explanation = strings.Join(strings.Fields(strings.ToValidUTF8(string(text), "")), " ")
	}
	return refused
}
