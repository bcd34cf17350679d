package git

import (
	"errors"
	"net/http"
	"strings"

	gogit "github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/format/pktline"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/transport"
	githttp "github.com/go-git/go-git/v5/plumbing/transport/http"

	"example.com/fairlead/internal/pkg/fetch"
)

// ErrSubmodule is returned for a read inside a submodule.
var ErrSubmodule = errors.New("git submodule, which is not fetched")

// NotFoundError reports that a readable repository lacks a branch, tag or commit.
type NotFoundError struct{ Repo, What string }

func (e *NotFoundError) Error() string { return "repository " + e.Repo + " has no " + e.What }

func (e *NotFoundError) Unwrap() error { return fetch.ErrPermanent }

// IsDenied reports whether the server requires credentials or rejected them.
func IsDenied(err error) bool {
	return errors.Is(err, transport.ErrAuthenticationRequired) || errors.Is(err, transport.ErrAuthorizationFailed)
}

// remedies pairs each go-git error that is permanent with advice for the user.
var remedies = []struct {
	err  error
	help string
}{
	{transport.ErrAuthenticationRequired, "check credentialsSecretRef"},
	{transport.ErrAuthorizationFailed, "check that credentialsSecretRef grants access"},
	{transport.ErrRepositoryNotFound, "check the URL and the credentials"},
	{transport.ErrEmptyRemoteRepository, "push a first commit"},
	{gogit.ErrRepositoryNotExists, "check its path"},
}

// classify marks a go-git error as permanent or temporary, and removes URLs, which may contain secrets.
func classify(err error) error {
	var unexpected *plumbing.UnexpectedError
	if errors.As(err, &unexpected) {
		err = unexpected.Err // UnexpectedError has no Unwrap method
	}
	if err != nil && !fetch.HasClass(err) && strings.Contains(err.Error(), "http redirect: ") {
		return fetch.Permanent("the server redirects to another location; use that URL")
	}
	if err = fetch.Bare(err); err == nil || fetch.HasClass(err) {
		return err
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return fetch.Permanent("%w: %s", r.err, r.help) // omits the response body, which is untrusted
		}
	}
	if status := statusOf(err); status != 0 {
		class := fetch.Permanent
		if fetch.IsRetryableStatus(status) {
			class = fetch.Temporary
		}
		return class("%d %s: unexpected response from the git server", status, http.StatusText(status))
	}
	return fetch.Temporary("%w", err)
}

// withoutResponse replaces an error in which go-git quotes a response that it cannot parse, because the server
// may have echoed the login. Without a login, the error is unchanged.
func withoutResponse(err error, login transport.AuthMethod) error {
	_, isUnexpected := errors.AsType[*packp.ErrUnexpectedData](err)
	_, isErrorLine := errors.AsType[*pktline.ErrorLine](err)
	switch {
	case err == nil || login == nil:
	case isErrorLine:
		return errors.New("the git server refused the request; its message is omitted because it may repeat the login")
	case isUnexpected, strings.Contains(err.Error(), "error decoding upload-pack response"):
		return errors.New("the response is not in the git protocol: check the URL")
	}
	return err
}

// statusOf returns the HTTP status of a response that go-git did not expect, or 0.
func statusOf(err error) int {
	var response *githttp.Err
	if errors.As(err, &response) {
		return response.StatusCode()
	}
	return 0
}
