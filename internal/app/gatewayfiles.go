package app

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/reload"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/authority"
)

// gatewayFiles are the files that enable the gateway's optional features.
type gatewayFiles struct {
	caCert, caKey, targetCA, tlsCert, tlsKey, clients string
}

func (s *gatewayFiles) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.caCert, "gateway-ca-cert", "", "PEM `file` of the CA that signs certificates for clients with the option intercept")
	f.StringVar(&s.caKey, "gateway-ca-key", "", "PEM private key `file` for --gateway-ca-cert")
	f.StringVar(&s.targetCA, "gateway-target-ca", "", "PEM `file` of certificates that verify intercepted targets, besides the system's roots")
	f.StringVar(&s.tlsCert, "gateway-tls-cert", "", "PEM certificate chain `file`; makes the gateway require TLS, and is reloaded when it changes")
	f.StringVar(&s.tlsKey, "gateway-tls-key", "", "PEM private key `file` for --gateway-tls-cert")
	f.StringVar(&s.clients, "gateway-clients", "", "`file` that maps source networks to a token and options, for clients that send no login")
}

// defaultCA selects the CA files in stateDir, creating them if they do not exist. It does nothing if a CA is
// already configured.
func (s *gatewayFiles) defaultCA(stateDir string) error {
	if s.caCert != "" {
		return nil
	}
	s.caCert, s.caKey = filepath.Join(stateDir, "gateway-ca.crt"), filepath.Join(stateDir, "gateway-ca.key")
	if err := authority.Ensure(s.caCert, s.caKey); err != nil {
		return fmt.Errorf("create the gateway's CA: %w", err)
	}
	return nil
}

func (s *gatewayFiles) load(o *gateway.Options) (err error) {
	if (s.caCert == "") != (s.caKey == "") {
		return errors.New("--gateway-ca-cert and --gateway-ca-key must be set together")
	}
	if (s.tlsCert == "") != (s.tlsKey == "") {
		return errors.New("--gateway-tls-cert and --gateway-tls-key must be set together")
	}
	for _, file := range []struct {
		flag, path string
		load       func()
	}{
		{"gateway-ca-cert", s.caCert, func() { o.Authority, err = readOnce("gateway CA", s.caCert, s.caKey, authority.Load) }},
		{"gateway-target-ca", s.targetCA, func() { o.TargetRoots, err = readOnce("target CA", s.targetCA, "", systemRootsWith) }},
		{"gateway-tls-cert", s.tlsCert, func() { o.TLS, err = reload.TLS(s.tlsCert, s.tlsKey, slog.Default(), clock.RealClock{}) }},
		{"gateway-clients", s.clients, func() { o.Networks, err = readOnce("clients file", s.clients, "", s.loadClients) }},
	} {
		if file.path == "" {
			continue
		}
		if file.load(); err != nil {
			return fmt.Errorf("--%s: %w", file.flag, err)
		}
	}
	return nil
}

// readOnce reads a file that takes effect only at a start. It uses package reload so that `fairlead server` reports
// the file as soon as it is invalid, and can still start.
func readOnce[T any](kind, path, related string, load func(path, related string) (T, error)) (T, error) {
	f, err := reload.OpenFiles(kind, path, related, load, slog.New(slog.DiscardHandler), clock.RealClock{})
	return f.Current(), err
}

// loadClients admits no network from an earlier version of the file, because the invalid edit may have removed one.
func (s *gatewayFiles) loadClients(path, _ string) (gateway.Networks, error) {
	if path != s.clients {
		return nil, nil
	}
	return gateway.LoadNetworks(path)
}

func systemRootsWith(file, _ string) (*x509.CertPool, error) {
	certificates, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	}
	return roots, nil
}
