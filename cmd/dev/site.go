package dev

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/proxies/gateway"
)

const (
	siteHost = "localhost"
	sitePort = "8443"
)

// practiceSite is the HTTPS site that docs/tutorial.md crawls. It reports the client's address, and refuses the
// addresses that have requested /ban.
type practiceSite struct {
	url string
	// caFile verifies the site. It is not the gateway's CA, which must never be trusted for a target.
	caFile   string
	listener net.Listener
	banned   sync.Map
}

// openSite listens on the site's usual port, or on a free one if that is taken.
func openSite(ctx context.Context, stateDir string) (*practiceSite, error) {
	caFile, keyFile := filepath.Join(stateDir, "site-ca.crt"), filepath.Join(stateDir, "site-ca.key")
	if err := gateway.EnsureAuthority(caFile, keyFile); err != nil {
		return nil, err
	}

	ca, err := gateway.LoadAuthority(caFile, keyFile)
	if err != nil {
		return nil, err
	}
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", "127.0.0.1:"+sitePort)
	if err != nil {
		l, err = config.Listen(ctx, "tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	certificate := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return ca.Certificate(siteHost) }
	return &practiceSite{
		url:      "https://" + net.JoinHostPort(siteHost, port),
		caFile:   caFile,
		listener: tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: certificate}),
	}, nil
}

// start serves the site until the returned function is called.
func (s *practiceSite) start(ctx context.Context) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(ctx, s.listener, s, slog.New(slog.DiscardHandler), nil) }()
	return func() error {
		cancel()
		return <-ended
	}
}

func (s *practiceSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	address, _, _ := net.SplitHostPort(r.RemoteAddr)
	_, banned := s.banned.Load(address)
	status, text := http.StatusOK, fmt.Sprintf("%s %s from %s", time.Now().Format("15:04:05.0"), r.URL.EscapedPath(), address)
	switch {
	case r.URL.Path == "/ban":
		s.banned.Store(address, true)
		text = address + " is now banned"
	case banned:
		status, text = http.StatusForbidden, address+" is banned"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text) // #nosec G705 -- plain text
}
