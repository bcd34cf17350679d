package gcp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	compute "cloud.google.com/go/compute/apiv1"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"
	"google.golang.org/api/option"

	"example.com/fairlead/activities/provider"
)

const (
	scopePrefix    = "https://www.googleapis.com/auth/"
	requestTimeout = 30 * time.Second
	// backlogSeconds is roughly how many seconds of requests the Prepare, Create and Delete calls may queue at the
	// rate limiter. To enforce it, admit allows backlogSeconds * requestsPerSecond such calls at once.
	backlogSeconds = 3
	// admissionTimeout limits how long a call waits for a slot in admit. The Temporal activity that makes the call
	// has one minute per attempt, and most of that minute must remain for the call itself.
	admissionTimeout = 20 * time.Second
)

var errCredentials = errors.New("cannot obtain an access token")

type clients struct {
	instances        *compute.InstancesClient
	addresses        *compute.AddressesClient
	zoneOperations   *compute.ZoneOperationsClient
	regionOperations *compute.RegionOperationsClient
	admitted         *semaphore.Weighted
}

func newClients(s settings, t *transport) (c clients, err error) {
	c.admitted = semaphore.NewWeighted(int64(math.Ceil(backlogSeconds * s.RequestsPerSecond)))
	client := &http.Client{Timeout: requestTimeout, Transport: t}
	// Passing an HTTP client keeps the library from searching for credentials. The transport adds them.
	ctx, options := context.Background(), []option.ClientOption{option.WithHTTPClient(client), option.WithEndpoint(s.endpoint())}
	if c.instances, err = compute.NewInstancesRESTClient(ctx, options...); err != nil {
		return c, err
	}
	if c.addresses, err = compute.NewAddressesRESTClient(ctx, options...); err != nil {
		return c, err
	}
	if c.zoneOperations, err = compute.NewZoneOperationsRESTClient(ctx, options...); err != nil {
		return c, err
	}
	if c.regionOperations, err = compute.NewRegionOperationsRESTClient(ctx, options...); err != nil {
		return c, err
	}
	// Disable the library's retries, which would hide a 503 for up to ten minutes. The workflow retries
	// instead.
	*c.instances.CallOptions = compute.InstancesCallOptions{}
	*c.addresses.CallOptions = compute.AddressesCallOptions{}
	*c.zoneOperations.CallOptions = compute.ZoneOperationsCallOptions{}
	*c.regionOperations.CallOptions = compute.RegionOperationsCallOptions{}
	return c, nil
}

// admit waits for one of a limited number of slots for Prepare, Create and Delete calls. It returns ErrBusy after
// admissionTimeout.
//
// Without slots, hundreds of calls could share the rate limit. Each needs several requests in a row, so all of
// them would time out. The periodic sweeps use the same rate limit and would time out too.
func (c clients) admit(ctx context.Context) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	if c.admitted.Acquire(ctx, 1) != nil {
		return nil, fmt.Errorf("waiting for other instances; raise gcp.requestsPerSecond to change more at once: %w", provider.ErrBusy)
	}
	return func() { c.admitted.Release(1) }, nil
}

// transport authenticates and rate-limits requests. It loads the credentials for
// every new token, so a rotated key needs no restart.
type transport struct {
	base    http.RoundTripper
	keyFile string
	limiter *rate.Limiter
	cached  atomic.Pointer[oauth2.Token]
	refresh singleflight.Group
}

func newTransport(s settings) *transport {
	limiter := rate.NewLimiter(rate.Limit(s.RequestsPerSecond), int(math.Ceil(s.RequestsPerSecond)))
	base := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: requestTimeout, IdleConnTimeout: time.Minute,
		// With HTTP/2, all requests share one connection. Pings detect that it has died; without them, requests
		// would keep using the dead connection.
		HTTP2: &http.HTTP2Config{SendPingTimeout: requestTimeout},
	}
	// The empty propagator keeps trace headers out of the requests. The filter creates a span only for a request
	// that is already part of a recorded trace.
	traced := otelhttp.NewTransport(base, otelhttp.WithPropagators(propagation.NewCompositeTextMapPropagator()),
		otelhttp.WithFilter(func(r *http.Request) bool { return trace.SpanFromContext(r.Context()).IsRecording() }),
		otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string { return "gcp " + r.Method }))
	return &transport{base: traced, keyFile: s.CredentialsFile, limiter: limiter}
}

func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	token, err := t.token(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.limiter.Wait(ctx); err != nil {
		return nil, fmt.Errorf("wait for gcp.requestsPerSecond: %w", err)
	}
	if err := provider.Overdue(ctx); err != nil {
		return nil, err
	}
	req = req.Clone(ctx)
	token.SetAuthHeader(req)
	start := time.Now()
	resp, err := t.base.RoundTrip(req)
	// Bodies are not logged, because they contain user data.
	call := []any{"method", req.Method, "url", req.URL.RequestURI(), "duration", time.Since(start)}
	if err != nil {
		slog.DebugContext(ctx, "gcp call", append(call, "error", err)...)
		return nil, err
	}
	slog.DebugContext(ctx, "gcp call", append(call, "status", resp.StatusCode)...)
	if resp.StatusCode == http.StatusUnauthorized {
		t.cached.CompareAndSwap(token, nil)
	}
	return resp, nil
}

func (t *transport) token(ctx context.Context) (*oauth2.Token, error) {
	if token := t.cached.Load(); token.Valid() {
		return token, nil
	}
	// A token source cannot be canceled, so fetch the token in the background and stop waiting when ctx is done.
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case result := <-t.refresh.DoChan("", func() (any, error) { return t.fetchToken() }):
		if result.Err != nil {
			return nil, fmt.Errorf("%w: %w", errCredentials, result.Err)
		}
		token, _ := result.Val.(*oauth2.Token)
		t.cached.Store(token)
		return token, nil
	}
}

func (t *transport) fetchToken() (*oauth2.Token, error) {
	credentials, err := t.credentials(context.WithValue(context.Background(), oauth2.HTTPClient, &http.Client{Timeout: requestTimeout}))
	if err != nil {
		return nil, err
	}
	return credentials.TokenSource.Token()
}

func (t *transport) credentials(ctx context.Context) (*google.Credentials, error) {
	if t.keyFile == "" {
		return google.FindDefaultCredentials(ctx, scopePrefix+"cloud-platform")
	}
	key, err := os.ReadFile(t.keyFile)
	if err != nil {
		return nil, fmt.Errorf("gcp.credentialsFile: %w", err)
	}
	return google.CredentialsFromJSONWithType(ctx, key, google.ServiceAccount, scopePrefix+"compute")
}
