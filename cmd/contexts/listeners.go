package contexts

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"example.com/fairlead/internal/pkg/loopback"
)

// listeners are the local ends of the forwards.
type listeners struct {
	running *errgroup.Group
	warn    func(...any)
}

// server accepts connections until its listener is closed.
type server func(net.Listener) error

// start serves a port of 127.0.0.1 until ctx ends, and returns the address. It takes a free port if it cannot have the
// preferred one.
func (l *listeners) start(ctx context.Context, name, preferred string, serve server) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:"+preferred)
	if err != nil {
		l.warn(fmt.Sprintf("warning: port %s is in use, so %s gets another. Links and commands that are printed elsewhere lead to whatever listens on %[1]s", preferred, name))

		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}

	if err != nil {
		return "", fmt.Errorf("listen for %s: %w", name, err)
	}

	context.AfterFunc(ctx, func() { _ = listener.Close() })

	l.running.Go(func() error {
		if err := serve(listener); ctx.Err() == nil {
			return fmt.Errorf("serve %s: %w", name, err)
		}

		return nil
	})

	return listener.Addr().String(), nil
}

// serveTCP relays each connection to one that dial opens.
func (l *listeners) serveTCP(ctx context.Context, dial func() (net.Conn, error)) server {
	return func(listener net.Listener) error {
		for {
			local, err := listener.Accept()
			if err != nil {
				return err
			}

			// The protocol has no place for the cause of a failure, so it is printed.
			l.running.Go(func() error {
				if err := l.relay(ctx, local, dial); err != nil && ctx.Err() == nil {
					l.warn("warning:", err)
				}

				return nil
			})
		}
	}
}

// relay copies in both directions, until either side closes or ctx ends. It returns only the error of dial.
func (l *listeners) relay(ctx context.Context, local net.Conn, dial func() (net.Conn, error)) error {
	defer func() { _ = local.Close() }()

	remote, err := dial()
	if err != nil {
		return err
	}

	defer func() { _ = remote.Close() }()

	ctx, end := context.WithCancel(ctx)
	defer end()

	for _, direction := range []struct{ from, to net.Conn }{{from: local, to: remote}, {from: remote, to: local}} {
		l.running.Go(func() error {
			_, _ = io.Copy(direction.to, direction.from) // the client sees a closed connection, and reconnects

			end()

			return nil
		})
	}

	<-ctx.Done()

	return nil
}

// serveHTTP passes on the requests for a loopback name.
func serveHTTP(next http.Handler) server {
	s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: loopback.Only(next)}

	return func(listener net.Listener) error {
		defer func() { _ = s.Close() }()

		return s.Serve(listener)
	}
}
