package git

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

const (
	// maxAPIReply allows for a pull request with GitLab's longest description.
	maxAPIReply     = 8 << 20
	maxAPIRedirects = 3
)

// movedStatuses lacks 302 and 303, which lead to sign-in pages.
var movedStatuses = []int{http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusPermanentRedirect}

// PostJSON posts to the API of the repository's host with the repository's credentials, and returns the status and the
// start of the body. A password is sent as a token unless basic is true. If the host limits the rate of requests, the
// result is an error and the time that the host gives, if any. Until then, the Reader sends no API request for that account.
func (r *Repo) PostJSON(ctx context.Context, to *url.URL, body []byte, basic bool) (status int, reply []byte, retryAt time.Time, err error) {
	return r.CallAPI(ctx, http.MethodPost, to, body, basic)
}

// GetJSON is like PostJSON for a GET request. A password is sent as a token.
func (r *Repo) GetJSON(ctx context.Context, from *url.URL) (status int, reply []byte, retryAt time.Time, err error) {
	return r.CallAPI(ctx, http.MethodGet, from, nil, false)
}

// CallAPI is like PostJSON for any method.
func (r *Repo) CallAPI(ctx context.Context, method string, to *url.URL, body []byte, basic bool) (status int, reply []byte, retryAt time.Time, err error) {
	c := *r.credentials
	if c.Token == "" && !basic {
		c = fetch.Credentials{Token: c.Password}
	}
	if c.Token == "" && c.Password == "" {
		return 0, nil, retryAt, fetch.Permanent("the Secret of credentialsSecretRef needs a token or a GitHub App, also if git uses SSH")
	}
	next, err := r.reader.transport(r.location.access.tls)
	if err = errors.Join(err, c.Check(to)); err != nil {
		return 0, nil, retryAt, err
	}

	// A GitHub App is identified by its key, because its limit outlasts a token.
	login := r.location.access.basic.Header() + r.location.access.app.key

	resp, err := sendToAPI(ctx, fetch.RateLimitTransport{Next: next, Waits: &r.reader.apiWaits, Login: login, Now: r.reader.Now}, method, to, body, c)
	if limit, ok := errors.AsType[*fetch.RateLimitError](err); ok {
		retryAt = limit.Until
	}
	if err != nil {
		return 0, nil, retryAt, err
	}
	defer func() { _ = resp.Body.Close() }()
	reply, _ = io.ReadAll(io.LimitReader(resp.Body, maxAPIReply)) // the status decides
	return resp.StatusCode, reply, retryAt, nil
}

// sendToAPI follows the redirects with which hosts answer for a renamed repository. An http.Client would turn a POST
// into a GET, and could take the credentials to another origin.
func sendToAPI(ctx context.Context, next http.RoundTripper, method string, to *url.URL, body []byte, c fetch.Credentials) (*http.Response, error) {
	for redirects := 0; ; redirects++ {
		req, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
		if err != nil {
			return nil, err
		}

		req.Header = http.Header{"Authorization": {c.Header()}, "Content-Type": {"application/json"}, "User-Agent": {"Fairlead"}}

		resp, err := next.RoundTrip(req)
		if err != nil || !slices.Contains(movedStatuses, resp.StatusCode) || redirects == maxAPIRedirects {
			return resp, err
		}

		moved, err := to.Parse(resp.Header.Get("Location"))
		if err != nil || fetch.OriginOf(moved) != fetch.OriginOf(to) {
			return resp, nil
		}

		_ = resp.Body.Close()
		to = moved
	}
}
