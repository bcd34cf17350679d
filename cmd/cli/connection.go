// Package cli holds the code that commands share: connection flags, error hints, output formats, prompts, finding the
// server on this machine, and running a user's program in the foreground.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/plaintext"
)

// Environment variables that configure the API connection.
const (
	EnvURL       = "FAIRLEAD_API_URL"
	EnvTokenFile = "FAIRLEAD_TOKEN_FILE" // #nosec G101 -- the name of a variable, not a token
)

// Default connection settings, which match `fairlead dev`.
const (
	DefaultURL       = "http://127.0.0.1:8090"
	DefaultTokenFile = ".fairlead/operator.token" // #nosec G101 -- the name of a file, not a token
)

const (
	flagURL       = "api-url"
	flagTokenFile = "token-file"
)

const (
	// DefaultRetryTimeout is the default time for which a command retries an unreachable API. It is longer than a restart
	// or a failover takes.
	DefaultRetryTimeout = 15 * time.Second
	// Quiet is how long a command waits before it prints the reason for a delay.
	Quiet = time.Second
	// briefRetry is the longest RetryTimeout that is not announced, because the error would follow the notice at once.
	briefRetry = 2 * time.Second
)

// Connection holds a command's settings for connecting to the API.
type Connection struct {
	URL, TokenFile string
	// AllowPlaintext permits sending the token to a public address without TLS.
	AllowPlaintext bool
	// RetryTimeout is how long to retry an unreachable API.
	RetryTimeout time.Duration
	// Retrying, if set, is called with the backoff before each retry.
	Retrying func(pause time.Duration)

	outage outage
	// urlGiven reports whether the user chose URL. It is nil without AddFlags.
	urlGiven func() bool
	// flags is nil without AddFlags.
	flags *pflag.FlagSet
	// selected is nil without --context. reached is how to call its API, once that is known.
	selected *contexts.Context
	reached  client.Options
}

// AddFlags registers the --context, --api-url, --token-file and --allow-plaintext flags.
func (c *Connection) AddFlags(f *pflag.FlagSet) {
	c.flags = f
	contexts.AddFlag(f)
	f.StringVar(&c.URL, flagURL, cmp.Or(os.Getenv(EnvURL), DefaultURL), "`URL` of the HTTP API; overrides $"+EnvURL+" and a running fairlead server")
	c.urlGiven = func() bool { return f.Changed(flagURL) || os.Getenv(EnvURL) != "" }
	f.StringVar(&c.TokenFile, flagTokenFile, os.Getenv(EnvTokenFile), "`file` containing the API token; overrides $"+EnvTokenFile+" (default: that of a running fairlead server, or "+DefaultTokenFile+")")

	allowed, _ := strconv.ParseBool(os.Getenv(plaintext.Env)) // any other value allows nothing
	f.BoolVar(&c.AllowPlaintext, plaintext.Flag, allowed, "send the token to a public address without TLS, which exposes it to the network; overrides $"+plaintext.Env)
}

// Action is the body of a command that calls the API.
type Action func(ctx context.Context, api *client.Client, cmd *cobra.Command, args []string) error

// Runs returns a cobra RunE that creates a client and runs the given Action. It passes any error through Explain.
func (c *Connection) Runs(a Action) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		api, err := c.client(cmd)
		if err == nil {
			err = a(cmd.Context(), api, cmd, args)
		}
		return c.Explain(err)
	}
}

// applyDefaults completes the settings from a running `fairlead server`, or else from `fairlead dev`.
func (c *Connection) applyDefaults() {
	if server, ok := FindServer(); ok {
		if c.urlGiven != nil && !c.urlGiven() {
			c.URL = server.URL
		}
		// The server's token must not be sent to any other API.
		if c.URL == server.URL {
			c.TokenFile = cmp.Or(c.TokenFile, server.TokenFile)
		}
	}
	if _, err := os.Stat(DefaultTokenFile); c.TokenFile == "" && err == nil {
		c.TokenFile = DefaultTokenFile
	}
}

// locate returns the API's URL, token and transport.
func (c *Connection) locate(cmd *cobra.Command) (o client.Options, err error) {
	if c.reached.URL != "" { // a backup runs several actions
		return c.reached, nil
	}

	c.selected, err = contexts.One(cmd.Flags())
	if err != nil {
		return o, err
	}

	if c.selected == nil {
		c.applyDefaults()

		// Like the client's default, this transport ignores HTTP_PROXY, which `lease exec` points at a leased proxy.
		transport := plaintext.Guard(&http.Transport{ForceAttemptHTTP2: true}, c.AllowPlaintext)

		return client.Options{URL: c.URL, TokenFile: c.TokenFile, HTTPClient: &http.Client{Transport: transport}}, nil
	}

	c.reached, err = c.selected.Connect(cmd.Context(), cmd.PrintErrln)
	if err != nil {
		// Not wrapped, or Explain would name the context again.
		return o, errors.New("context " + c.selected.Name + ": " + err.Error())
	}

	c.URL = c.reached.URL
	c.TokenFile = c.reached.TokenFile
	c.AllowPlaintext = c.selected.AllowPlaintext

	return c.reached, nil
}

func (c *Connection) client(cmd *cobra.Command) (*client.Client, error) {
	o, err := c.locate(cmd)
	if err != nil {
		return nil, err
	}

	warn := cmd.PrintErrln
	o.Patience = c.RetryTimeout
	o.Log = slog.Default()
	o.Retrying = func(err error, pause time.Duration, until time.Time) {
		if c.Retrying != nil {
			c.Retrying(pause)
		}

		// The route of the request does not help.
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err
		}

		if c.RetryTimeout > briefRetry && c.outage.shouldReport(pause) {
			warn("fairlead: the API at", c.URL, "is unavailable; retrying until", until.Format(time.TimeOnly)+":", err)
		}
	}
	var warned sync.Map
	o.Warn = func(message string) {
		if _, repeated := warned.LoadOrStore(message, true); !repeated {
			warn("warning:", message, "See `fairlead status`.")
		}
	}

	return client.New(o)
}

// outage ensures that an unavailable API is reported only once.
type outage struct {
	mu       sync.Mutex
	since    time.Time
	reported bool
}

// shouldReport reports whether to print the outage now. It returns false if the outage so far plus the next pause
// is shorter than Quiet. It returns true at most once.
func (o *outage) shouldReport(pause time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since.IsZero() {
		o.since = time.Now()
	}
	if o.reported || time.Since(o.since)+pause < Quiet {
		return false
	}
	o.reported = true
	return true
}

// Needs validates positional arguments. `most` is the maximum number of arguments, or 0 for no limit. `missing`
// has one error message for each required argument, which is returned if that argument is absent.
func Needs(most int, missing ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(missing):
			return errors.New(missing[len(args)])
		case most > 0 && len(args) > most:
			return fmt.Errorf("unexpected argument %q; usage: %s %s", args[most], cmd.Parent().CommandPath(), cmd.Use)
		}
		return nil
	}
}
