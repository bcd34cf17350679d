package gateway

import (
	"context"
	"crypto/tls"
	"net"

	"example.com/fairlead/internal/pkg/hostname"
)

// checkInterception verifies that the client's token is valid and that the gateway has a CA. Call it before
// accepting the client's tunnel, because a client cannot be asked for credentials inside a tunnel.
func (p *peer) checkInterception(ctx context.Context) error {
	if err := p.slots.Login(ctx, p.login.token); err != nil {
		return err
	}
	if p.options.Authority == nil {
		return errNoCA
	}
	return nil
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
			p.options.Log.InfoContext(ctx, "TLS handshake with an intercepted client failed; check that it trusts the gateway's CA", "target", t.host, "error", err)
			return
		}
		_, ok = p.awaitRequest()
	}
	if ok {
		p.serveHTTP(ctx)
	}
}

// certificate returns a certificate for the intercepted target.
//
// If the target's host is an IP address, certificate first sets the host to the server name (SNI) from the TLS
// handshake. Some clients, such as SOCKS clients, request a tunnel to an IP address and send the name only as SNI.
func (p *peer) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	t := p.intercepted
	if name, err := hostname.Normalize(hello.ServerName); err == nil && name != "" && net.ParseIP(t.host) != nil {
		t.host = name
	}
	return p.options.Authority.Certificate(t.host)
}
