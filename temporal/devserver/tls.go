package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"go.temporal.io/server/common/config"
)

// tlsServerName is the name that the certificate of --tls-file must have.
const tlsServerName = "localhost"

// serverTLS makes every service present the certificate in file, and require the same one from its clients. The
// internal services need this as much as the frontend, because any local user can connect to their ports.
func serverTLS(file string) config.RootTLS {
	if file == "" {
		return config.RootTLS{}
	}
	client := config.ClientTLS{ServerName: tlsServerName, RootCAFiles: []string{file}}
	group := config.GroupTLS{
		Client: client,
		Server: config.ServerTLS{CertFile: file, KeyFile: file, ClientCAFiles: []string{file}, RequireClientAuth: true},
	}
	return config.RootTLS{Internode: group, Frontend: group, SystemWorker: config.WorkerTLS{CertFile: file, KeyFile: file, Client: client}}
}

// clientTLS returns the configuration for a client of a server that uses serverTLS(file). It is nil without a file.
func clientTLS(file string) (*tls.Config, error) {
	if file == "" {
		return nil, nil
	}
	certificate, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("--tls-file: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(certificate.Leaf)
	return &tls.Config{MinVersion: tls.VersionTLS13, ServerName: tlsServerName, RootCAs: roots, Certificates: []tls.Certificate{certificate}}, nil
}
