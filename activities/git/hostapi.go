package git

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"example.com/fairlead/activities/fetch"
	"example.com/fairlead/activities/internal/ratelimit"
)

// maxAPIReply allows for a pull request with GitLab's longest description.
const maxAPIReply = 8 << 20

// PostJSON posts to the API of the repository's host with the repository's credentials, and returns the status and the
// start of the body. A password is sent as a token unless basic is true. If the host limits the rate of requests, the
// result is an error and the time that the host gives, if any.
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
		c = Credentials{Token: c.Password}
	}
	if c.Token == "" && c.Password == "" {
		return 0, nil, retryAt, fetch.Permanent("the Secret of credentialsSecretRef needs a token or a GitHub App, also if git uses SSH")
	}
	next, err := r.reader.transport(r.location.access.tls)
	if err = errors.Join(err, c.Check(to)); err != nil {
		return 0, nil, retryAt, err
	}

	req, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
	if err != nil {
		return 0, nil, retryAt, err
	}
	req.Header = http.Header{"Authorization": {c.Header()}, "Content-Type": {"application/json"}, "User-Agent": {"Fairlead"}}
	// Call RoundTrip directly, so that no redirect takes the credentials elsewhere or turns the POST into a GET. The
	// waits are not shared, so that a limit of the API delays no fetch.
	resp, err := ratelimit.Transport{Next: next, Waits: &ratelimit.Waits{}, Now: r.reader.Now}.RoundTrip(req)
	if limit, ok := errors.AsType[*ratelimit.Error](err); ok {
		retryAt = limit.Until
	}
	if err != nil {
		return 0, nil, retryAt, err
	}
	defer func() { _ = resp.Body.Close() }()
	reply, _ = io.ReadAll(io.LimitReader(resp.Body, maxAPIReply)) // the status decides
	return resp.StatusCode, reply, retryAt, nil
}
