package fileutil

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// SystemRootsWith returns the system's roots and the certificates of a PEM bundle.
func SystemRootsWith(bundle []byte) (*x509.CertPool, error) {
	system, _ := x509.SystemCertPool() // a system without roots still trusts the bundle

	return RootsWith(system, bundle)
}

// RootsWith returns a copy of base, which may be nil, with the certificates of a PEM bundle.
func RootsWith(base *x509.CertPool, bundle []byte) (*x509.CertPool, error) {
	roots := cmp.Or(base, x509.NewCertPool()).Clone()
	if !roots.AppendCertsFromPEM(bundle) {
		return nil, errors.New("it contains no PEM certificate")
	}

	return roots, nil
}

// APITransport makes base trust each new version of ca.crt in the last directory of $SSL_CERT_DIR that has one. The
// chart mounts the API's CA there, and Go reads those directories only once.
//
// Earlier versions remain trusted, because each pod receives a changed Secret at a different time.
func APITransport(base *http.Transport) http.RoundTripper {
	for _, dir := range slices.Backward(filepath.SplitList(os.Getenv("SSL_CERT_DIR"))) {
		trusted, _ := x509.SystemCertPool()

		roots, err := OpenCredential("API CA", filepath.Join(dir, "ca.crt"), func(bundle []byte) (*x509.CertPool, error) {
			next, err := RootsWith(trusted, bundle)
			trusted = cmp.Or(next, trusted)

			return next, err
		})

		// For Go, an empty entry does not mean the working directory.
		if err == nil && dir != "" {
			return ReloadingTransport(base, roots)
		}
	}

	return base
}

// ReloadingTransport sends requests through a copy of base that trusts the current roots. When they change, it abandons the
// copy, so base needs an IdleConnTimeout.
func ReloadingTransport(base *http.Transport, roots func() *x509.CertPool) http.RoundTripper {
	var (
		mu      sync.Mutex
		current *http.Transport
	)

	return CurrentTransport(func() http.RoundTripper {
		mu.Lock()
		defer mu.Unlock()

		if pool := roots(); current == nil || current.TLSClientConfig.RootCAs != pool {
			current = base.Clone()
			current.TLSClientConfig = cmp.Or(current.TLSClientConfig, &tls.Config{MinVersion: tls.VersionTLS12})
			current.TLSClientConfig.RootCAs = pool

			// A transport with a TLS configuration speaks HTTP/2 only on request, even if it offers that protocol.
			current.ForceAttemptHTTP2 = slices.Contains(current.TLSClientConfig.NextProtos, "h2")
		}

		return current
	})
}

// CurrentTransport selects the transport for each request.
type CurrentTransport func() http.RoundTripper

// RoundTrip implements http.RoundTripper.
func (current CurrentTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return current().RoundTrip(r)
}
