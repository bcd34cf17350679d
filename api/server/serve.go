package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"example.com/fairlead/api/server/internal/httpapi"
)

const (
	headerTimeout = 5 * time.Second
	readTimeout   = 15 * time.Second
	idleTimeout   = 2 * time.Minute
	stopTimeout   = 10 * time.Second
	maxHeader     = 32 << 10
	// stopLinger exceeds the time in which the other replicas notice that their leader has stopped.
	stopLinger = time.Second
)

// Serve serves h on l until ctx is canceled, then drains in-flight requests and closes l.
//
// A replica announces its shutdown with draining, which becomes true some time before ctx is canceled. Each response
// then closes its connection. Closing an idle one instead loses a request that is on its way. draining may be nil.
func Serve(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger, draining func() bool) error {
	s := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if draining != nil && draining() {
				w.Header().Set("Connection", "close")
			}

			h.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: httpapi.WriteTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeader,
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	select {
	case err := <-served:
		return fmt.Errorf("serve the API on %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	s.SetKeepAlivesEnabled(false) // clients reconnect to another replica

	// Followers still forward requests here. They can repeat a refused request, but not one whose connection is reset.
	if draining != nil && draining() {
		time.Sleep(stopLinger)
	}

	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	err := s.Shutdown(drain)
	if err != nil {
		err = errors.Join(fmt.Errorf("requests to the API were cut off after %s: %w", stopTimeout, err), s.Close())
	}
	if e := <-served; !errors.Is(e, http.ErrServerClosed) {
		err = errors.Join(err, e)
	}
	return err
}
