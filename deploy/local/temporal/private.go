package temporal

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"slices"

	"example.com/fairlead/internal/pkg/localcert"
)

// writeCredential writes a new self-signed certificate and its key to file, and returns a client's configuration.
func writeCredential(file string) (*tls.Config, error) {
	pair, err := localcert.Shared("fairlead-temporal")
	if err != nil {
		return nil, err
	}

	config := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: localcert.SharedName, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair.Certificate}}
	config.RootCAs.AddCert(pair.Leaf)
	return config, os.WriteFile(file, slices.Concat(pair.CertPEM, pair.KeyPEM), 0o600)
}
