package gateway

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net/http"
	"net/url"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/reservation"
)

func TestFewConnectionsWithHugeCertificatesStayIdle(t *testing.T) {
	const connections = 40

	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})

	// A client ignores a certificate that the chain does not need, but retains it with the connection.
	padding := issue(nil, &x509.Certificate{ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 2, 3}, Value: make([]byte, 200<<10)}}})
	chain := &s.server.TLS.Certificates[0].Certificate
	*chain = append(*chain, padding.Certificate...)

	proxy := &reservation.Proxy{UID: "roomy", MaxLeases: 2 * connections}
	address := must(url.Parse(tunnelTo(t, s.server.Listener.Addr().String(), "127.0.0.2", &s.tunnels))).Host
	route := upstream.Route{Endpoint: reservation.Endpoint{Scheme: "http", Address: address}, Target: "example.com:443", ServerName: "example.com"}

	// This pool does not run, so no connection expires, however long the handshakes take.
	pool := upstream.NewPool(upstream.Options{IdleTimeout: time.Minute, TargetRoots: s.gateway.options.TargetRoots})
	for range connections {
		pool.Put(must(pool.Dial(t.Context(), proxy, route, nil)))
	}

	reused := 0

	for range connections {
		if c := pool.Reuse(proxy.UID, &route, true, nil); c != nil {
			pool.Discard(c)

			reused++
		}
	}

	equal(t, "reused connections", reused, 32)
}
