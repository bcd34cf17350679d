package charts

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"example.com/fairlead/internal/pkg/fetch"
)

// Every error that a Fetcher returns wraps one of these, unless it comes from the caller's context.
var (
	ErrPermanent = fetch.ErrPermanent
	ErrTemporary = fetch.ErrTemporary
)

// Error is a failure to fetch one URL.
type Error struct {
	// URL omits the query, which may hold secrets.
	URL string
	// Status is the HTTP status that caused the error, or 0.
	Status int
	// Reason is a registry's own message for refusing the credentials, bounded and with them masked, or empty.
	Reason string

	err error
}

func (e *Error) Error() string {
	if e.Reason != "" {
		return fmt.Sprintf("%s: %v; the registry says %q", e.URL, e.err, e.Reason)
	}

	return e.URL + ": " + e.err.Error()
}

func (e *Error) Unwrap() error { return e.err }

// withURL adds u to err, unless err already names a URL.
func withURL(u *url.URL, err error) error {
	var known *Error
	if errors.As(err, &known) {
		return err
	}
	failure := &Error{URL: fetch.Shown(u), err: err}
	if limit, ok := errors.AsType[*fetch.RateLimitError](err); ok {
		failure.Status = limit.Status
	}
	return failure
}

func statusError(u *url.URL, status int) error {
	return &Error{URL: fetch.Shown(u), Status: status, err: statusCause(status)}
}

func statusCause(status int) error {
	text := fmt.Sprintf("%d %s", status, http.StatusText(status))
	switch {
	case status == http.StatusUnauthorized:
		return fetch.Permanent("%s: credentials are missing or wrong; check credentialsSecretRef", text)
	case status == http.StatusForbidden:
		return fetch.Permanent("%s: access denied; check the credentials", text)
	case status == http.StatusNotFound || status == http.StatusGone:
		return fetch.Permanent("%s: check the repository, chart and version", text)
	case fetch.IsRetryableStatus(status):
		return fetch.Temporary("%s: temporary server error, will retry", text)
	}
	return fetch.Permanent("%s: unexpected response from the chart repository", text)
}
