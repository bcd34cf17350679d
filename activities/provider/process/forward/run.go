package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/spf13/pflag"
)

const (
	readHeaderTimeout = 10 * time.Second
	keepAliveTimeout  = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
	// maxLogBytes bounds what one proxy writes into its log.
	maxLogBytes = 1 << 20
	// addressTimeout is how long to wait for an exiting process to release the address.
	addressTimeout       = 2 * time.Second
	addressRetryInterval = 20 * time.Millisecond
)

// Run serves until ctx is canceled, then gives open requests and tunnels o.StopGrace to finish. If o.LockFile is
// set, Run reports its state to other processes through two locks on that file. It takes the first before binding
// the socket, to show that it is running, and the second afterwards, to show that it is listening.
func Run(ctx context.Context, o Options) error {
	if o.Shared {
		return ServeShared(ctx, runArgs)
	}
	if o.LockFile == "" {
		return run(ctx, o, func() error { return nil })
	}

	alive, err := LockLiveness(o.LockFile)
	if err != nil {
		return err
	}
	return errors.Join(run(ctx, o, alive.Listening), alive.End())
}

// runArgs runs one proxy of a shared process.
func runArgs(ctx context.Context, args []string, log io.Writer) error {
	o := Options{Out: log}
	fs := pflag.NewFlagSet("proxy", pflag.ContinueOnError)
	o.AddFlags(fs)
	if err := fs.Parse(args); err != nil {
		return err
	}
	return Run(ctx, o)
}

// run is Run without the lock file. It calls the listening callback once the socket is bound.
func run(ctx context.Context, o Options, listening func() error) error {
	log := slog.New(slog.NewTextHandler(&boundedWriter{to: o.Out, remaining: maxLogBytes}, nil))
	errorLog := slog.NewLogLogger(log.Handler(), slog.LevelWarn)
	p, err := newProxy(o, errorLog)
	if err != nil {
		return err
	}
	if p.dialer.isExit {
		claim, err := ClaimExit(p.dialer.from)
		if err != nil {
			return err
		}
		defer func() { _ = claim.Close() }() // The socket carries no data.
	}
	listener, err := listen(ctx, o.Listen)
	if err != nil {
		return fmt.Errorf("serve on %s: %w", o.Listen, err)
	}
	// Log before calling `listening`. After that call, another process may stop this one and read its log.
	log.Info("proxy listens", "address", o.Listen, "dialFrom", cmp.Or(o.Exit, o.DialFrom), "auth", p.auth != nil)
	if err := listening(); err != nil {
		return errors.Join(err, listener.Close())
	}
	server := &http.Server{
		Handler:           p,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       keepAliveTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          errorLog,
	}
	if o.LoopbackClients {
		server.ConnState = closeRemote
	}
	if err := p.serve(ctx, server, listener, o.StopGrace); err != nil {
		return fmt.Errorf("serve on %s: %w", o.Listen, err)
	}
	log.Info("proxy stopped")
	return nil
}

// closeRemote closes a new connection from another machine before its request is read.
func closeRemote(conn net.Conn, state http.ConnState) {
	if peer, ok := conn.RemoteAddr().(*net.TCPAddr); ok && state == http.StateNew && !peer.IP.IsLoopback() {
		_ = conn.Close()
	}
}

// serve serves until ctx is canceled. It then waits up to grace for requests and tunnels to finish, and closes
// the remaining ones.
func (p *proxy) serve(ctx context.Context, server *http.Server, listener net.Listener, grace time.Duration) error {
	stopped := make(chan error, 1)
	go func() {
		<-ctx.Done()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
		defer cancel()
		err := server.Shutdown(ctx)
		p.tunnels.Shutdown(ctx)
		stopped <- errors.Join(err, server.Close())
	}()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	if err := <-stopped; err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

// listen retries for up to addressTimeout while the address is in use. An exiting proxy releases its lock file
// before its socket, so the next proxy can start while the address is still bound.
func listen(ctx context.Context, address string) (net.Listener, error) {
	var lc net.ListenConfig
	for end := time.Now().Add(addressTimeout); ; {
		l, err := lc.Listen(ctx, "tcp", address)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(end) {
			return l, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(addressRetryInterval):
		}
	}
}
