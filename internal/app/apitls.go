package app

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	"sigs.k8s.io/controller-runtime/pkg/certwatcher"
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
	watcher, err := certwatcher.New(s.certFile, s.keyFile)
	if err != nil {
		return nil, fmt.Errorf("load the certificate (--tls-cert-file, --tls-key-file): %w", err)
	}
	if err := r.mgr.Add(anyReplica(watcher.Start)); err != nil {
		return nil, fmt.Errorf("watch the certificate: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: watcher.GetCertificate}, nil
}
