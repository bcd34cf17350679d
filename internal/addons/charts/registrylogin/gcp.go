package registrylogin

import (
	"context"
	"errors"
	"net"
	"regexp"
	"time"

	"golang.org/x/oauth2"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/googleauth"
)

// googleOutage matches the errors of a token service that is unreachable or overloaded. The library has no types for
// most of them.
var googleOutage = regexp.MustCompile(`(status code|compute: Received|cannot fetch token:) (5\d\d|408|429)|` +
	`cannot fetch token: [^\d]|: invalid response (from|when)|unable to (generate access token|read body)|deadline exceeded`)

// gcp returns an access token of the Application Default Credentials, which on GKE come from the metadata server.
// Google's registries take that token as a password.
func (l *Logins) gcp(ctx context.Context) (token, error) {
	credentials, err := l.google.Find(context.WithValue(ctx, oauth2.HTTPClient, l.client))
	if err != nil {
		return token{}, failure(errors.Is(err, googleauth.ErrNotFound))("no Google credentials; check the worker's Workload Identity: %s", excerpt(err.Error()))
	}

	access, err := credentials.TokenSource.Token()
	if err != nil {
		_, ofNetwork := errors.AsType[net.Error](err)

		return token{}, failure(ofNetwork || googleOutage.MatchString(err.Error()))("get a Google access token: %s", excerpt(err.Error()))
	}

	// The expiry is computed from the system's clock.
	expires := l.now().Add(time.Until(access.Expiry))

	return token{login: fetch.Credentials{Username: "oauth2accesstoken", Password: access.AccessToken}, expires: expires}, nil
}
