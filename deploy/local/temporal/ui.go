package temporal

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/loopback"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/temporal/webui"
)

// serveUI serves a current UI on port until stop is called. The CLI's own UI server must listen on cliPort, which stays
// reserved while the CLI restarts.
func serveUI(port int) (cliPort int, stop func(), err error) {
	reserved, err := ports.Reserve(1)
	if err != nil {
		return 0, nil, fmt.Errorf("serve the Temporal UI: %w", err)
	}

	cliPort = reserved.Ports[0]

	handler, err := webui.New(proxyTo(cliPort))
	if err != nil {
		reserved.Release()

		return 0, nil, err
	}

	listener, err := net.Listen("tcp", address(port))
	if err != nil {
		reserved.Release()

		return 0, nil, fmt.Errorf("serve the Temporal UI: %w", err)
	}

	server := &http.Server{Handler: loopback.Only(handler), ReadHeaderTimeout: time.Minute}

	var serving sync.WaitGroup

	serving.Go(func() { _ = server.Serve(listener) }) // retries temporary errors, and so returns only after Close

	return cliPort, func() {
		_ = server.Close()

		serving.Wait()
		reserved.Release()
	}, nil
}

// proxyTo passes requests to the CLI's UI server. It reports failures to the browser, and logs none: the browser cancels a
// long poll whenever it leaves a workflow's page.
func proxyTo(port int) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address(port)})
	proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, "Temporal is unavailable: "+err.Error()+"\nReload this page to try again.", http.StatusBadGateway)
	}

	return proxy
}

func address(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
