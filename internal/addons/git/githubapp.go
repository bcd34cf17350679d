package git

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/bradleyfalzon/ghinstallation/v2"
	"github.com/golang-jwt/jwt/v4"

	"example.com/fairlead/internal/pkg/fetch"
)

// githubApp identifies a GitHub App and one of its installations. If the installation ID is zero, the installation
// is looked up by its owner, an organization or user.
type githubApp struct {
	// id is the App's numeric ID or its client ID. GitHub accepts either as the issuer of a JWT.
	id                  string
	installation        int64
	owner, key, baseURL string
}

func githubAppOf(get func(key string) string) (app githubApp, err error) {
	if app.key = get("githubAppPrivateKey"); app.key == "" {
		return app, nil
	}
	app.baseURL = strings.TrimRight(cmp.Or(get("githubAppBaseURL"), "https://api.github.com"), "/")

	app.id = get("githubAppClientID")
	if number, err := strconv.ParseInt(get("githubAppID"), 10, 64); err == nil {
		app.id = strconv.FormatInt(number, 10)
	} else if app.id == "" || get("githubAppID") != "" {
		return app, fetch.Permanent("githubAppID must be a number; for a client ID, set githubAppClientID instead")
	}

	installation := get("githubAppInstallationID")
	if app.owner = get("githubAppInstallationOwner"); installation == "" && app.owner != "" {
		return app, nil
	}
	if app.installation, err = strconv.ParseInt(installation, 10, 64); err != nil {
		return app, fetch.Permanent("set githubAppInstallationID to a number, or githubAppInstallationOwner to an organization or user")
	}
	return app, nil
}

// appToken returns an installation token, cached until shortly before it expires.
func (r *Reader) appToken(ctx context.Context, a Access) (string, error) {
	r.mu.Lock()
	app := r.apps[a]
	r.mu.Unlock()
	if app == nil {
		var err error
		if app, err = r.installation(ctx, a); err != nil {
			return "", err
		}
	}
	token, err := app.Token(ctx)
	r.mu.Lock()
	if r.apps[a] = app; err != nil {
		// The App may have been reinstalled under a new installation ID, so make the next call look it up again.
		delete(r.apps, a)
	}
	r.mu.Unlock()
	var refused *ghinstallation.HTTPError
	if errors.As(err, &refused) && refused.Response != nil {
		_ = refused.Response.Body.Close()
		if !fetch.IsRetryableStatus(refused.Response.StatusCode) {
			return "", fetch.Permanent("request a GitHub App token: HTTP %d; check the app ID, installation ID and private key", refused.Response.StatusCode)
		}
	}
	if err != nil {
		return "", fetch.Temporary("request a GitHub App token: %w", err)
	}
	return token, nil
}

func (r *Reader) installation(ctx context.Context, a Access) (*ghinstallation.Transport, error) {
	if u, err := url.Parse(a.app.baseURL); err != nil || u.Scheme != fetch.SchemeHTTPS && !fetch.IsLoopback(u.Hostname()) {
		return nil, fetch.Permanent("githubAppBaseURL must be an https:// URL")
	}
	base, err := r.transport(a.tls)
	if err != nil {
		return nil, err
	}
	base = fetch.RateLimitTransport{Next: base, Waits: &r.waits, Login: a.app.key, Now: r.Now}

	asApp, err := a.app.transport(fetch.Listener{Transport: base, Silence: r.Silence})
	if err != nil {
		return nil, fetch.Permanent("githubAppPrivateKey: %w", err)
	}
	asApp.BaseURL = a.app.baseURL
	id := a.app.installation
	for _, kind := range []string{"orgs", "users"} {
		if id != 0 {
			break
		}
		if id, err = findInstallation(ctx, asApp, "/"+kind+"/"+url.PathEscape(a.app.owner)); err != nil {
			return nil, err
		}
	}
	if id == 0 {
		return nil, fetch.Permanent("GitHub App %s is not installed for %q; check githubAppInstallationOwner", a.app.id, a.app.owner)
	}
	return ghinstallation.NewFromAppsTransport(asApp, id), nil
}

// transport returns a transport that signs each request as the App.
func (app githubApp) transport(base http.RoundTripper) (*ghinstallation.AppsTransport, error) {
	key, err := jwt.ParseRSAPrivateKeyFromPEM([]byte(app.key))
	if err != nil {
		return nil, err
	}
	signer := issuerSigner{ghinstallation.NewRSASigner(jwt.SigningMethodRS256, key), app.id}

	return ghinstallation.NewAppsTransportWithOptions(base, 0, ghinstallation.WithSigner(signer))
}

// issuerSigner replaces the issuer of each JWT, because ghinstallation accepts only a number.
type issuerSigner struct {
	next   ghinstallation.Signer
	issuer string
}

func (s issuerSigner) Sign(claims jwt.Claims) (string, error) {
	registered, ok := claims.(*jwt.RegisteredClaims)
	if !ok {
		return "", fetch.Permanent("set the issuer: unexpected claims of type %T", claims)
	}
	registered.Issuer = s.issuer

	return s.next.Sign(registered)
}

// findInstallation returns the ID of the App's installation on an account, or 0 if there is none.
func findInstallation(ctx context.Context, asApp *ghinstallation.AppsTransport, account string) (int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, asApp.BaseURL+account+"/installation", nil)
	if err != nil {
		return 0, fetch.Permanent("find the GitHub App installation: %w", err)
	}
	// Call RoundTrip directly, so that no redirect is followed: the request carries the App's signed token.
	resp, err := asApp.RoundTrip(req)
	if err != nil {
		return 0, fetch.Temporary("find the GitHub App installation: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return 0, nil
	case fetch.IsRetryableStatus(resp.StatusCode):
		return 0, fetch.Temporary("find the GitHub App installation: HTTP %d", resp.StatusCode)
	case resp.StatusCode != http.StatusOK:
		return 0, fetch.Permanent("find the GitHub App installation: HTTP %d; check the app ID and private key", resp.StatusCode)
	}
	var found struct{ ID int64 }
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxErrorBody)).Decode(&found); err != nil {
		return 0, fetch.Temporary("find the GitHub App installation: %w", err)
	}
	return found.ID, nil
}
