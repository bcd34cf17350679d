package charts

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"example.com/fairlead/internal/pkg/fetch"
)

// registryClient wraps the ORAS auth client and classifies its errors as temporary or permanent.
type registryClient struct {
	auth.Client

	// login is masked in the registry's messages.
	login fetch.Credentials
	// fallback is tried if the registry refuses a token. See tokenAsPassword.
	fallback *registryClient
}

// registryClient returns a client for the OCI registry at the given base URL. The client gets the session's
// credentials only if they are meant for that URL's origin. The check is needed because a Helm repository's index
// may point to any registry, which must not receive the repository's credentials.
func (s *session) registryClient(base *url.URL) *registryClient {
	c := &registryClient{Client: auth.Client{
		Client: &http.Client{Transport: registryTransport{s.client.Transport}, CheckRedirect: s.redirect},
		Cache:  auth.NewCache(),
	}}
	if fetch.OriginOf(base) != s.origin {
		return c
	}
	login := s.creds
	if s.creds.Token != "" {
		other := s.tokenAsPassword()
		c.fallback, login = other.registryClient(base), other.creds
	}
	c.login = login
	// ORAS answers a Basic challenge with the password, and a Bearer challenge with the token if there is one.
	c.Credential = auth.StaticCredential(base.Host, auth.Credential{Username: login.Username, Password: cmp.Or(s.creds.Password, login.Password), AccessToken: s.creds.Token})
	return c
}

// tokenAsPassword returns a session that presents the token as a password. Some servers take a token as a Bearer
// token, but GHCR, Docker Hub, GitLab and ECR take a personal token only this way.
func (s *session) tokenAsPassword() *session {
	other := *s
	other.creds = fetch.Credentials{Username: cmp.Or(s.creds.Username, "x-access-token"), Password: s.creds.Token, CA: s.creds.CA}
	return &other
}

// isRefused reports whether a server rejected the credentials.
func isRefused(err error) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && (failure.Status == http.StatusUnauthorized || failure.Status == http.StatusForbidden)
}

// Do sends a request without a body, and answers the registry's authentication challenge.
func (c *registryClient) Do(req *http.Request) (*http.Response, error) {
	resp, err := c.send(req)
	if c.fallback != nil && isRefused(err) {
		return c.fallback.send(req)
	}
	return resp, err
}

func (c *registryClient) send(req *http.Request) (*http.Response, error) {
	resp, err := c.Client.Do(req)
	var refused *errcode.ErrorResponse
	var network *url.Error
	switch {
	case errors.As(err, &refused): // do not return err itself: it quotes the response body, which may hold secrets
		return nil, c.withReason(statusError(refused.URL, refused.StatusCode), refused.Errors, "")
	case errors.Is(err, auth.ErrBasicCredentialNotFound):
		return nil, statusError(req.URL, http.StatusUnauthorized)
	case errors.As(err, &network):
		return nil, withURL(req.URL, classifyTransportError(req.Context(), err))
	case err != nil:
		return nil, withURL(req.URL, orPermanent(err))
	}

	reasons := errorsIn(resp)
	checked, err := checkResponse(req.Context(), resp)

	return checked, c.withReason(err, reasons, resp.Request.Header.Get("Authorization"))
}

// registryTransport validates the URL of every request. This includes requests to the token service, whose URL
// the registry chooses. It also refuses to send credentials unencrypted, except to loopback.
type registryTransport struct{ next http.RoundTripper }

func (t registryTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := checkURL(req.URL); err != nil {
		return nil, fmt.Errorf("invalid registry token service URL: %w", err)
	}
	if req.Header.Get("Authorization") != "" && req.URL.Scheme != fetch.SchemeHTTPS && !fetch.IsLoopback(req.URL.Hostname()) {
		return nil, fetch.Permanent("refusing to send credentials to %s, which is not https", fetch.Shown(req.URL))
	}
	return t.next.RoundTrip(req)
}
