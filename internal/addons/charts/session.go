package charts

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"

	"example.com/fairlead/internal/pkg/fetch"
)

const maxRedirects = 10

// session sends requests with credentials scoped to one origin.
type session struct {
	client *http.Client
	// origin is the only origin that receives creds.
	origin fetch.Origin
	creds  fetch.Credentials
}

// redirect is the client's CheckRedirect function. After the first redirect to another origin, it drops the
// credentials for the rest of the chain, even if the chain returns to the first origin. Otherwise the other origin
// could redirect back to any path on the first origin, and that request would be authenticated. By default,
// net/http would also forward the credentials to subdomains and other ports.
func (s *session) redirect(req *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return fetch.Permanent("the server redirects more than %d times", maxRedirects)
	}
	if via[len(via)-1].URL.Scheme == fetch.SchemeHTTPS && req.URL.Scheme != fetch.SchemeHTTPS {
		return fetch.Permanent("the server redirects from https to %s, which is insecure", req.URL.Scheme)
	}
	if err := checkURL(req.URL); err != nil {
		return err
	}
	for _, step := range append(via[1:len(via):len(via)], req) {
		if fetch.OriginOf(step.URL) != fetch.OriginOf(via[0].URL) {
			req.Header.Del("Authorization")
			req.Header.Del("Referer") // its query may contain secrets
		}
	}
	return nil
}

// get fetches u. A status of 400 or above is an error.
func (s *session) get(ctx context.Context, u *url.URL, header http.Header) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, withURL(u, fetch.Permanent("it is not a valid URL"))
	}
	req.Header.Set("Accept-Encoding", encodingNone)
	maps.Copy(req.Header, header)
	if authorization := s.creds.Header(); authorization != "" && fetch.OriginOf(req.URL) == s.origin {
		req.Header.Set("Authorization", authorization)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, withURL(req.URL, classifyTransportError(req.Context(), err))
	}
	resp, err = checkResponse(ctx, resp)
	if s.creds.Token != "" && isRefused(err) {
		return s.tokenAsPassword().get(ctx, u, header)
	}
	return resp, err
}

// checkResponse converts a status of 400 or above to an error. For any other status, it wraps the body so that
// read errors are classified as temporary or permanent.
func checkResponse(ctx context.Context, resp *http.Response) (*http.Response, error) {
	if resp.StatusCode >= http.StatusBadRequest {
		return nil, errors.Join(statusError(resp.Request.URL, resp.StatusCode), resp.Body.Close())
	}
	resp.Body = &classifyingBody{ReadCloser: resp.Body, ctx: ctx, url: resp.Request.URL}
	return resp, nil
}

// classifyTransportError marks a net/http error as temporary, unless it is already marked as temporary or
// permanent. If ctx has ended, it reports the context's cause instead.
func classifyTransportError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return fetch.Temporary("%w", cause)
	}
	if err = fetch.Bare(err); fetch.HasClass(err) {
		return err
	}
	return fetch.Temporary("%w", err)
}

// classifyingBody is a response body whose read errors are classified and name the URL.
type classifyingBody struct {
	io.ReadCloser

	ctx context.Context // the request's context
	url *url.URL
}

func (b *classifyingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		return n, withURL(b.url, classifyTransportError(b.ctx, err))
	}
	return n, err
}
