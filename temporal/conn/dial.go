// Package conn connects to Temporal. It registers the search attributes, or runs without them
// where that is denied, and converts activity errors to failures that are safe to store in a
// history.
package conn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/log"
	"google.golang.org/grpc"
	"k8s.io/apimachinery/pkg/util/wait"
)

// Options configure the connection.
type Options struct {
	// Address is host:port of the frontend.
	Address   string
	Namespace string
	Identity  string
	Log       *slog.Logger
	// Base, if set, supplies further SDK options such as TLS, credentials and interceptors.
	Base *client.Options
}

const attemptTimeout = 10 * time.Second

var dialBackoff = wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Cap: 15 * time.Second, Steps: math.MaxInt}

// Dial connects and registers missing search attributes. It retries until ctx is canceled, the server rejects
// the client permanently, or a search attribute turns out to have a conflicting type.
func Dial(ctx context.Context, o Options) (client.Client, error) {
	for backoff := dialBackoff; ; {
		c, err := attempt(ctx, o)
		if err == nil {
			return c, nil
		}
		if !permanent(err) {
			pause := backoff.Step()
			o.Log.Warn("Temporal is unavailable; retrying", "address", o.Address, "namespace", o.Namespace, "in", pause, "error", err)

			select {
			case <-time.After(pause):
				continue
			case <-ctx.Done():
			}
		}
		return nil, fmt.Errorf("connect to Temporal at %s, namespace %s: %w", o.Address, o.Namespace, err)
	}
}

// Lazy returns a client that connects on first use, for components that can start
// without Temporal.
func Lazy(o Options) (client.Client, error) {
	options, attrs := o.client()
	c, err := client.NewLazyClient(options)
	if err != nil {
		return nil, fmt.Errorf("create the Temporal client for %s: %w", o.Address, err)
	}
	attrs.client = c
	return c, nil
}

func attempt(ctx context.Context, o Options) (client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	options, attrs := o.client()
	c, err := client.DialContext(ctx, options)
	if err != nil {
		return nil, err
	}
	attrs.client = c
	if _, err := attrs.ensure(ctx, 0); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// client returns the SDK's client options and the search attribute tracker that they use. The caller must set
// the tracker's client field once the client exists.
func (o Options) client() (client.Options, *attributes) {
	var options client.Options
	if o.Base != nil {
		options = *o.Base
	}
	attrs := &attributes{namespace: o.Namespace, log: o.Log}
	options.HostPort, options.Namespace, options.Identity = o.Address, o.Namespace, o.Identity
	options.Logger = log.NewStructuredLogger(slog.New(demotingHandler{o.Log.Handler()}))

	// A Kubernetes Service or a server without TLS is on a local network, where gzip costs more time than it saves.
	c := &options.ConnectionOptions
	isPlain := c.TLS == nil && options.Credentials == nil

	if c.GrpcCompression == nil && (isPlain || strings.Contains(o.Address, ".svc:")) {
		c.GrpcCompression = &client.GrpcCompressionNone{}
	}

	options.Interceptors = append(slices.Clip(options.Interceptors), &skipUpserts{})
	options.ConnectionOptions.DialOptions = append(slices.Clip(options.ConnectionOptions.DialOptions), grpc.WithChainUnaryInterceptor(attrs.intercept))
	return options, attrs
}

// permanent reports whether err needs an administrator. A missing namespace does not count,
// because many installations create it shortly after the server starts.
func permanent(err error) bool { return errors.Is(err, errWrongType) || rejected(err) }
