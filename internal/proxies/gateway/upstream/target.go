package upstream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
)

// recordHandshake is the first byte of a TLS handshake record.
const recordHandshake = 0x16

// targetSuites adds to Go's defaults the old suites that curl still offers. Go prefers the others.
var targetSuites = func() []uint16 {
	suites := []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,
		tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA, tls.TLS_RSA_WITH_AES_128_CBC_SHA256,
	}
	for _, suite := range tls.CipherSuites() {
		suites = append(suites, suite.ID)
	}
	return slices.Clip(suites)
}()

// HandshakeError is a failed TLS handshake with the target, other than a CertificateError.
type HandshakeError struct{ error }

func (e HandshakeError) Unwrap() error { return e.error }

// startTargetTLS performs the TLS handshake with the target, inside c's tunnel. Old sites may use RSA key exchange,
// most CBC ciphers and renegotiation.
func (p *Pool) startTargetTLS(ctx context.Context, c *Conn, deadline time.Time) error {
	r := &c.route
	// TLS session resumption is deliberately not enabled. If a TLS session were resumed through another proxy, the
	// target could tell that both exit addresses belong to the same client.
	config := &tls.Config{
		MinVersion: tls.VersionTLS12, CipherSuites: targetSuites, Renegotiation: tls.RenegotiateFreelyAsClient,
		ServerName: r.ServerName, NextProtos: []string{"http/1.1"},
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection verifies the certificate, unless the operator turned that off
	}
	if !r.SkipVerify {
		config.VerifyConnection = func(s tls.ConnectionState) error { return p.verify(r.ServerName, s.PeerCertificates) }
	}
	transport := &renegotiable{Conn: c.Unwrap(), timeout: min(handshakeTimeout, p.options.IdleTimeout)}
	secure := tls.Client(transport, config)
	c.Conn = http1.NewConn(secure, p.options.IdleTimeout)
	_ = secure.SetDeadline(deadline) // later reads and writes set their own
	err := secure.HandshakeContext(ctx)
	transport.established = true
	if _, invalid := errors.AsType[CertificateError](err); invalid || err == nil {
		return err
	}
	return HandshakeError{fmt.Errorf("TLS handshake with %s: %w", r.ServerName, err)}
}

// renegotiable is the connection under a TLS client. A renegotiation happens within a read, and the gateway polls
// for responses with short read deadlines. A deadline that expires during a handshake breaks the connection, so
// renegotiable extends it.
type renegotiable struct {
	net.Conn
	timeout     time.Duration
	established bool
}

func (c *renegotiable) Write(record []byte) (int, error) {
	if c.established && len(record) > 0 && record[0] == recordHandshake {
		_ = c.SetDeadline(time.Now().Add(c.timeout)) // if this fails, so does the write
	}
	return c.Conn.Write(record)
}
