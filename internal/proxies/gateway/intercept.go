package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/traffic"
)

const codeInterceptRequired = "intercept_required"

// intercepts reports whether to intercept a tunnel to host. It requires applyTarget, which has verified the token.
func (p *peer) intercepts(host string) (bool, error) {
	switch rules := &p.rules; {
	case rules.RequireIntercept && !p.login.intercept:
		return false, &slots.Refusal{
			Status: http.StatusForbidden, Code: codeInterceptRequired,
			Message: host + " has requireIntercept in the targets file; " +
				"add the option intercept to the user name, and trust the gateway's CA",
		}
	case rules.Tunnel || !p.login.intercept:
		return false, nil
	case p.options.Authority == nil:
		return false, errNoCA
	}
	return true, nil
}

// intercept accepts a tunnel by sending the client the given reply, and then serves the HTTP requests inside the
// tunnel. Each request gets its own slot (a lease on a proxy), so an idle intercepted tunnel holds none.
func (p *peer) intercept(ctx context.Context, t target, reply []byte) {
	if _, err := p.conn.Write(reply); err != nil {
		return
	}
	p.intercepted = &t
	first, ok := p.awaitRequest()
	if t.secure = first == tlsHandshake; t.secure {
		config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", "http/1.0"}, GetCertificate: p.certificate, SessionTicketsDisabled: true}
		if err := p.startTLS(ctx, config); err != nil {
			p.logFailedIntercept(ctx, t.host, err)
			return
		}
		_, ok = p.awaitRequest()
	}
	if ok {
		p.serveHTTP(ctx)
	}
}

// certificate returns a certificate for the name that the client requests.
//
// If the target's host is an IP address, certificate first sets the host to the server name (SNI) from the TLS
// handshake. Some clients, such as SOCKS clients, request a tunnel to an IP address and send the name only as SNI.
func (p *peer) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	t := p.intercepted
	name, err := hostname.Normalize(hello.ServerName)
	if err != nil || name == "" {
		name = t.host
	}
	t.serverName = name
	if net.ParseIP(t.host) != nil {
		t.host = name
	}
	return p.options.Authority.Certificate(name)
}

// tunnelAdvice names the setting that turns interception off for the current tunnel.
func (p *peer) tunnelAdvice() string {
	// The setting applies before the TLS handshake, so it must name the tunnel's host and not the server name.
	host, _ := hostname.Normalize(p.intercepted.authority) // tunnelTarget has validated it
	return "to tunnel without interception, set `intercept: false` for " + host + " in the targets file"
}

// advice names the setting that would avoid err, if err is a failure that an opaque tunnel may not have. It returns
// "" otherwise. f may be nil if no proxy was tried.
func (p *peer) advice(err error, f *failover) string {
	if _, invalid := errors.AsType[upstream.CertificateError](err); invalid {
		return "if a private CA signed it, " + traffic.ThisInstallation().HowToTrust() +
			"; to accept any certificate, set `insecureSkipVerify: true` for " + f.target.host + " in the targets file"
	}

	if refusesDestination(err) && hostname.LooksPrivate(f.target.host) {
		return "if " + f.target.host + " is on your own network, add it to NO_PROXY"
	}

	_, handshake := errors.AsType[upstream.HandshakeError](err)
	_, response := errors.AsType[responseError](err)
	unreadable := errors.Is(err, http1.ErrMalformed) || errors.Is(err, http1.ErrTooLarge) || errors.Is(err, errNestedConnect)
	refusal, _ := errors.AsType[*slots.Refusal](err)
	idle := refusal != nil && *refusal == *errIdle

	switch {
	case p.intercepted == nil:
	case handshake && gotNoReply(err): // A dead proxy fails an opaque tunnel too.
		return "the proxy may be dead, so check whether it serves other sites; only if it does: " + p.tunnelAdvice()
	case handshake || response || unreadable || idle:
		return p.tunnelAdvice()
	}
	return ""
}

// refusesDestination reports whether err is a proxy's own response that it will not or cannot reach the target.
func refusesDestination(err error) bool {
	status := 0

	if tunnel, ok := errors.AsType[*upstream.RefusedError](err); ok {
		status = tunnel.Head.Status
	} else if page, ok := errors.AsType[*slots.Refusal](err); ok && page.Code == "upstream_failed" {
		status = page.Status
	}

	return status == http.StatusForbidden || status >= http.StatusInternalServerError
}

func gotNoReply(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, os.ErrDeadlineExceeded)
}
