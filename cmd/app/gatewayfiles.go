package app

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/gateway"
)

// rewriteGrace is how long an emptied clients file retains its clients. A shell empties it before a generator starts.
const rewriteGrace = 10 * time.Second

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
	if err := gateway.EnsureAuthority(s.caCert, s.caKey); err != nil {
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
		{"gateway-ca-cert", s.caCert, func() { o.Authority, err = gateway.OpenAuthority(s.caCert, s.caKey, slog.Default(), clock.RealClock{}) }},
		{"gateway-target-ca", s.targetCA, func() { o.CurrentTargetRoots, err = s.openTargetCA() }},
		{"gateway-tls-cert", s.tlsCert, func() { o.TLS, err = reloadingTLS(s.tlsCert, s.tlsKey, slog.Default(), clock.RealClock{}) }},
		{"gateway-clients", s.clients, func() { o.CurrentNetworks, err = s.openClients() }},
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

func (s *gatewayFiles) openTargetCA() (func() *x509.CertPool, error) {
	f := &fileutil.Reloaded[*x509.CertPool]{Kind: "target CA", Path: s.targetCA, Parse: fileutil.SystemRootsWith, Log: slog.Default(), Clock: clock.RealClock{}}

	return f.Current, f.Open()
}

func (s *gatewayFiles) openClients() (func() gateway.Networks, error) {
	started := false

	f, err := fileutil.OpenReloaded("clients file", s.clients, "", func(path, _ string) (gateway.Networks, error) {
		if started && isBeingRewritten(path) {
			return nil, errors.New("it is empty; to remove all clients at once, write clients: []")
		}

		return s.loadClients(path)
	}, slog.Default(), clock.RealClock{})

	started = true

	return fileutil.Reparsing(f), err
}

// loadClients starts with no network of the stored version, because the invalid edit may have removed one.
func (s *gatewayFiles) loadClients(path string) (gateway.Networks, error) {
	if path != s.clients {
		return nil, nil
	}
	return gateway.LoadNetworks(path)
}

func isBeingRewritten(path string) bool {
	info, err := os.Stat(path)

	return err == nil && info.Size() == 0 && time.Since(info.ModTime()).Abs() < rewriteGrace
}
