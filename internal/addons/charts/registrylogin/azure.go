package registrylogin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

const (
	// acrScope is valid for registries only, in every Azure cloud. ACR also accepts a token for Resource Manager, but
	// that one could manage the subscription, and anyone can own a registry.
	acrScope = "https://containerregistry.azure.net/.default"
	// acrUser tells ACR that the password is a refresh token.
	acrUser = "00000000-0000-0000-0000-000000000000"
)

// acrReplica matches the middle of a regional endpoint, NAME.REGION.geo.azurecr.io. The service that such an endpoint
// names in its challenge is the global one, NAME.azurecr.io.
var acrReplica = regexp.MustCompile(`[.][a-z0-9]+[.]geo[.]azurecr[.]`)

// oauthTokens is the response of Entra ID, and of ACR's exchange.
type oauthTokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// azure exchanges the ServiceAccount token that the workload identity webhook injects for an Entra ID token, and that
// for a refresh token of the registry.
func (l *Logins) azure(ctx context.Context, host string) (token, error) {
	tenant := os.Getenv("AZURE_TENANT_ID")
	clientID := os.Getenv("AZURE_CLIENT_ID")

	authority := strings.TrimSuffix(os.Getenv("AZURE_AUTHORITY_HOST"), "/")
	if tenant == "" || clientID == "" || !strings.HasPrefix(authority, "https://") {
		return token{}, fetch.Permanent("AZURE_CLIENT_ID, AZURE_TENANT_ID or an https:// AZURE_AUTHORITY_HOST is missing; give the worker's pod the " +
			"label azure.workload.identity/use, and its ServiceAccount the annotation azure.workload.identity/client-id")
	}

	// The kubelet rotates the file, so it is read each time.
	file, err := os.ReadFile(os.Getenv("AZURE_FEDERATED_TOKEN_FILE")) // #nosec G304 G703 -- the worker's own environment
	if err != nil {
		return token{}, fetch.Permanent("AZURE_FEDERATED_TOKEN_FILE: %w", err)
	}

	assertion := strings.TrimSpace(string(file))

	entra, err := l.postForm(ctx, authority+"/"+tenant+"/oauth2/v2.0/token", assertion, url.Values{
		"grant_type":            {"client_credentials"},
		"client_id":             {clientID},
		"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
		"client_assertion":      {assertion},
		"scope":                 {acrScope},
	})
	if err != nil {
		return token{}, err
	}

	acr, err := l.postForm(ctx, "https://"+host+"/oauth2/exchange", entra.Access, url.Values{
		"grant_type":   {"access_token"},
		"service":      {acrReplica.ReplaceAllString(host, ".azurecr.")},
		"tenant":       {tenant},
		"access_token": {entra.Access},
	})
	if err != nil {
		return token{}, err
	}

	expires, err := expiryOf(acr.Refresh)

	return token{login: fetch.Credentials{Username: acrUser, Password: acr.Refresh}, expires: expires}, err
}

func (l *Logins) postForm(ctx context.Context, address, secret string, form url.Values) (oauthTokens, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(form.Encode())) // #nosec G704 -- the environment's, or a checked host
	if err != nil {
		return oauthTokens{}, fetch.Permanent("create the request for Azure: %w", fetch.Bare(err))
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")

	return send[oauthTokens](l.client, req, secret)
}

// expiryOf reads the expiry of a JWT, without verifying it. ACR reports it nowhere else.
func expiryOf(jwt string) (time.Time, error) {
	_, rest, _ := strings.Cut(jwt, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(encoded) // a damaged payload fails to parse below

	var claims struct {
		Expiry int64 `json:"exp"`
	}
	if json.Unmarshal(payload, &claims) != nil || claims.Expiry == 0 {
		return time.Time{}, fetch.Temporary("ACR returned no token with an expiry")
	}

	return time.Unix(claims.Expiry, 0), nil
}
