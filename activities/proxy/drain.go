package proxy

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// This file, with drain_*.go, holds the activities that query the lease API for the active leases and ban reports of a
// proxy.

const (
	// leaseAPITimeout limits one API request. It is well under the timeout of an activity attempt.
	leaseAPITimeout  = 10 * time.Second
	maxResponseBytes = 1 << 20
	// drainPollInterval is the usual delay before the API is queried again. It can be long, because the API also signals
	// the proxy's workflow when the last lease ends.
	drainPollInterval = 15 * time.Second
	// staleCacheDelay is the retry delay while the API's cache does not yet show the Proxy as draining.
	staleCacheDelay = 500 * time.Millisecond
)

// Names of the worker's command-line flags, for use in error messages.
const (
	FlagAPIURL       = "api-url"
	FlagAPITokenFile = "api-token-file" // #nosec G101 -- the name of a flag, not a token
)

// DrainOptions configures access to the lease API.
type DrainOptions struct {
	// URL is the API's base URL, such as http://fairlead-api:8090, or empty if there is no API.
	URL string
	// TokenFile is the path of the bearer token, or "" if the API requires no authentication. The file is read
	// for each request.
	TokenFile string
}

// Check returns an error if URL is set and is not an HTTP or HTTPS URL.
func (o DrainOptions) Check() error {
	u, err := url.Parse(o.URL)
	if o.URL == "" || err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		return nil
	}

	return fmt.Errorf("--%s must be a URL such as http://127.0.0.1:8090", FlagAPIURL)
}

// Drains queries the lease API.
type Drains struct {
	options DrainOptions
	client  *http.Client
}

// NewDrains returns activities that query the API at o.URL.
func NewDrains(o DrainOptions) *Drains {
	transport := http.DefaultTransport
	if standard, ok := transport.(*http.Transport); ok {
		transport = fileutil.APITransport(standard)
	}

	return &Drains{options: o, client: &http.Client{
		Transport: transport,
		Timeout:   leaseAPITimeout,
		// Following a redirect could send the token to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// AwaitDrained succeeds once the API reports the proxy as draining with no active leases. It also succeeds if the
// API does not know the proxy. Until then, and while the API is unavailable, it returns an *outcome.NotYet, which
// requests a retry. The caller limits the total wait.
func (a *Drains) AwaitDrained(ctx context.Context, in wire.DrainInput) error {
	return heartbeat.Poll(ctx, in.WaitingSince, func(ctx context.Context) error { return a.checkDrained(ctx, in) })
}

func (a *Drains) checkDrained(ctx context.Context, in wire.DrainInput) error {
	proxy, known, err := a.query(ctx, in.Proxy)
	switch {
	case err != nil || !known: // An unknown proxy has no leases, so it counts as drained; err is then nil.
		return err
	case proxy.Phase != wire.PhaseDraining:
		// Until the API sees the Draining phase it may grant new leases, so its lease count is not final.
		return &outcome.NotYet{After: staleCacheDelay, What: fmt.Sprintf("the API has not yet observed that Proxy %s is draining", in.Proxy)}
	case *proxy.ActiveLeases > 0:
		return notYet("instance %d of Proxy %s has active leases: %d", in.Incarnation, in.Proxy, *proxy.ActiveLeases)
	}
	return nil
}

// CountEndedLeases asks the API, once, how many leases the deletion of a Proxy has ended. It never fails, because the count
// is only reported.
func (a *Drains) CountEndedLeases(ctx context.Context, ref wire.ProxyRef) (ended wire.EndedLeases, _ error) {
	if proxy, known, _ := a.query(ctx, ref); known && proxy.EndedLeases != nil {
		ended = wire.EndedLeases{Count: *proxy.EndedLeases, Known: true}
	}

	return ended, nil
}
