package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
)

// This file is the local stack's probe target. It responds with the client's IP address, which shows a proxy's exit
// address.

const (
	headerTimeout   = 5 * time.Second
	shutdownTimeout = 3 * time.Second
)

// requestInfo is the response body of /json.
type requestInfo struct {
	Address string      `json:"address"`
	Method  string      `json:"method"`
	Host    string      `json:"host"`
	Headers http.Header `json:"headers"`
}

// EchoHandler responds to /json with details of the request, and to any other path with the client's IP address and
// a newline. The address comes from the connection; headers such as X-Forwarded-For are not trusted.
func EchoHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/json", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		// A write error means that the client has disconnected.
		_ = json.NewEncoder(w).Encode(requestInfo{Address: clientIP(r), Method: r.Method, Host: r.Host, Headers: r.Header})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprintln(w, clientIP(r)) // #nosec G705 -- an address as plain text
	})
	return mux
}

// EchoMount is an additional handler that ServeEcho mounts at the prefix Path. The prefix is stripped from the URL
// before Handler is called.
type EchoMount struct {
	Path    string
	Handler http.Handler
}

// ServeEcho serves the echo target on l until ctx is done. It closes l.
func ServeEcho(ctx context.Context, l net.Listener, others ...EchoMount) error {
	mux := http.NewServeMux()
	mux.Handle("/", EchoHandler())
	for _, other := range others {
		mux.Handle(other.Path, http.StripPrefix(strings.TrimSuffix(other.Path, "/"), other.Handler))
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: headerTimeout}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	select {
	case err := <-ended:
		return fmt.Errorf("serve the echo target on %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := server.Shutdown(shutdownCtx); err != nil {
		return errors.Join(fmt.Errorf("stop the echo target on %s: %w", l.Addr(), err), server.Close())
	}
	return nil
}

// clientIP returns the IP address of the connection's peer.
func clientIP(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}
