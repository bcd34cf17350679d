package app

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/certwatcher/metrics"

	"example.com/fairlead/internal/pkg/fileutil"
)

// tlsSettings configure HTTPS on the API listener.
type tlsSettings struct {
	certFile, keyFile, peerName string
}

func (s *tlsSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.certFile, "tls-cert-file", "", "PEM certificate chain `file`; enables HTTPS and is reloaded when it changes")
	f.StringVar(&s.keyFile, "tls-key-file", "", "PEM private key `file` for --tls-cert-file")
	f.StringVar(&s.peerName, "tls-peer-name", "", "DNS `name` expected in the certificates of other replicas (default: the host of their --"+flagAdvertiseURL+")")
}

// apiTLS returns the listener's TLS configuration, or nil for plain HTTP.
func (r *runner) apiTLS() (*tls.Config, error) {
	s := r.api.tls
	if s.certFile == "" && s.keyFile == "" {
		return nil, nil
	}
	if s.certFile == "" || s.keyFile == "" {
		return nil, errors.New("--tls-cert-file and --tls-key-file must be set together")
	}

	config, err := reloadingTLS(s.certFile, s.keyFile, r.log, clock.RealClock{})
	if err != nil {
		return nil, fmt.Errorf("load the certificate (--tls-cert-file, --tls-key-file): %w", err)
	}
	return config, nil
}

// reloadingTLS returns a server configuration whose certificate is reloaded during handshakes, so it needs no goroutine.
func reloadingTLS(certFile, keyFile string, log *slog.Logger, c clock.PassiveClock) (*tls.Config, error) {
	f, err := fileutil.OpenReloaded("certificate", certFile, keyFile, loadCertificate, log, c)
	if err != nil {
		return nil, err
	}

	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return new(f.Current()), nil },
	}, nil
}

// loadCertificate reads a key pair, and counts the read in controller-runtime's certwatcher metrics.
func loadCertificate(certFile, keyFile string) (tls.Certificate, error) {
	metrics.ReadCertificateTotal.Inc()

	certificate, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		metrics.ReadCertificateErrors.Inc()
	}

	return certificate, err
}
