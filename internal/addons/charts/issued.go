package charts

import (
	"errors"
	"net/http"
	"net/url"

	"example.com/fairlead/internal/pkg/fetch"
)

// issuedClient sends requests to a registry with the current login of fetch.Credentials.Issuer.
type issuedClient struct {
	session *session
	base    *url.URL
}

// Do sends a request without a body. If the registry refuses the login, which may have been revoked, Do tries once
// more with a new one.
func (c issuedClient) Do(req *http.Request) (*http.Response, error) {
	var refused fetch.Credentials
	var refusal *Error

	for range 2 {
		login, err := c.session.creds.Issuer.Login(req.Context(), c.base.Host, refused)
		if err != nil {
			return nil, withURL(req.URL, err)
		}

		if refusal != nil && login == refused {
			break
		}

		resp, err := c.clientFor(login).send(req)
		if !isRefused(err) {
			return resp, err
		}

		refused = login
		refusal, _ = errors.AsType[*Error](err)
	}

	refusal.err = fetch.Permanent("HTTP %d: the registry refuses the worker's identity; allow it to pull from this repository", refusal.Status)

	return nil, refusal
}

// clientFor returns a client that sends login to the registry's own origin only. A cloud's token is worth more than a
// registry's password, so not even a token service that the registry names may get it.
func (c issuedClient) clientFor(login fetch.Credentials) *registryClient {
	s := *c.session
	s.creds = login
	s.client = &http.Client{Transport: sameOrigin{s.origin, s.client.Transport}}

	return s.registryClient(c.base)
}

// sameOrigin refuses to send credentials to any other origin.
type sameOrigin struct {
	origin fetch.Origin
	next   http.RoundTripper
}

func (t sameOrigin) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Header.Get("Authorization") != "" && fetch.OriginOf(req.URL) != t.origin {
		return nil, fetch.Permanent("refusing to send the worker's token to %s, which is not the registry", req.URL.Host)
	}

	return t.next.RoundTrip(req)
}
