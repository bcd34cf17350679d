package gcp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"sync/atomic"

	compute "cloud.google.com/go/compute/apiv1"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"golang.org/x/sync/singleflight"
	"google.golang.org/api/option"

	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/internal/pkg/googleauth"
)

const (
	scopePrefix = "https://www.googleapis.com/auth/"
	// backlogSeconds is roughly how many seconds of requests the Prepare, Create and Delete calls may queue at the
	// rate limiter. To enforce it, the pacer admits backlogSeconds * requestsPerSecond such calls at once.
	backlogSeconds = 3
)

var errCredentials = errors.New("cannot obtain an access token")

type clients struct {
	instances        *compute.InstancesClient
	addresses        *compute.AddressesClient
	zoneOperations   *compute.ZoneOperationsClient
	regionOperations *compute.RegionOperationsClient
	pacer            *cloud.Pacer
}

func newClients(s settings, t *transport) (c clients, err error) {
	c.pacer = t.pacer
	client := &http.Client{Timeout: cloud.RequestTimeout, Transport: t}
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

// transport authenticates and rate-limits requests. It loads the credentials for
// every new token, so a rotated key needs no restart.
type transport struct {
	base     http.RoundTripper
	keyFile  string
	defaults googleauth.Finder
	pacer    *cloud.Pacer
	cached   atomic.Pointer[oauth2.Token]
	refresh  singleflight.Group
}

func newTransport(s settings) *transport {
	burst, slots := math.Ceil(s.RequestsPerSecond), math.Ceil(backlogSeconds*s.RequestsPerSecond)
	pacer := cloud.NewPacer("gcp.requestsPerSecond", s.RequestsPerSecond, int(burst), int(slots))
	return &transport{base: cloud.NewTransport(Type), keyFile: s.CredentialsFile, pacer: pacer}
}

func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	token, err := t.token(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.pacer.Wait(ctx); err != nil {
		return nil, err
	}
	req = req.Clone(ctx)
	token.SetAuthHeader(req)
	resp, err := t.base.RoundTrip(req)
	if err != nil {
		return nil, err
	}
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
	credentials, err := t.credentials(context.WithValue(context.Background(), oauth2.HTTPClient, &http.Client{Timeout: cloud.RequestTimeout}))
	if err != nil {
		return nil, err
	}
	return credentials.TokenSource.Token()
}

func (t *transport) credentials(ctx context.Context) (*google.Credentials, error) {
	if t.keyFile == "" {
		return t.defaults.Find(ctx)
	}
	key, err := os.ReadFile(t.keyFile)
	if err != nil {
		return nil, fmt.Errorf("gcp.credentialsFile: %w", err)
	}
	var file struct {
		Type google.CredentialsType `json:"type"`
	}
	if err := json.Unmarshal(key, &file); err != nil {
		return nil, fmt.Errorf("gcp.credentialsFile: %w", err)
	}
	switch file.Type {
	case google.ServiceAccount:
		return google.CredentialsFromJSONWithType(ctx, key, file.Type, scopePrefix+"compute")
	case google.ExternalAccount, google.ImpersonatedServiceAccount: // Their token exchange needs the wider scope.
		return google.CredentialsFromJSONWithType(ctx, key, file.Type, scopePrefix+"cloud-platform")
	default:
		return nil, fmt.Errorf("gcp.credentialsFile has the type %q; use service_account, external_account or impersonated_service_account", file.Type)
	}
}
