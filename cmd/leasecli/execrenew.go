package leasecli

import (
	"context"
	"errors"
	"time"

	"example.com/fairlead/api/client"
)

// The pause before a renewal, and the limits on a failing one, as fractions of the TTL. An API that returns from an
// outage leaves the lease about two thirds of its TTL, so several attempts fit in the rest.
const (
	renewalsPerTTL = 3
	attemptsPerTTL = 5
	retriesPerTTL  = 10
	maxRetryPause  = 5 * time.Second
)

// keepRenewing renews a detached lease until ctx is canceled or the API says that the lease has ended, and prints each change of
// its state. A client.Lease gives up at its expiry instead, although the API does not count its own downtime.
// api must not retry.
func keepRenewing(ctx context.Context, api *client.Client, lease *client.Lease, warn func(...any)) {
	ttl := time.Duration(lease.Grant().TTLSeconds) * time.Second

	// previous is the error of the previous attempt.
	var previous error

	for pause := time.Until(lease.ExpiresAt()) / renewalsPerTTL; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}

		attempt, cancel := context.WithTimeout(ctx, ttl/attemptsPerTTL)
		renewal, err := api.Renew(attempt, lease.ID(), ttl)

		cancel()

		switch {
		case ctx.Err() != nil:
			return
		case hasEnded(err):
			warn("fairlead: the lease was lost, but the command keeps running:", err)

			return
		case isRefusal(err) && !isRefusal(previous):
			warn("fairlead: the lease is lost unless a renewal succeeds in time, but the command keeps running:", err)
		case err != nil && previous == nil:
			warn("fairlead: cannot renew the lease, so it may have ended; retrying:", err)
		case err == nil && previous != nil:
			warn("fairlead: the lease is renewed, and the command still holds its proxy")
		}

		previous = err
		pause = min(ttl/retriesPerTTL, maxRetryPause)

		if err == nil {
			ttl = min(ttl, time.Duration(renewal.TTLSeconds)*time.Second) // --max-lease-ttl may have been lowered
			pause = ttl / renewalsPerTTL
		}
	}
}

func hasEnded(err error) bool {
	return errors.Is(err, client.ErrExpired) || errors.Is(err, client.ErrProxyGone) || errors.Is(err, client.ErrUnknownLease)
}

// unreadableToken is the client's error for a token file that is missing or malformed.
type unreadableToken interface {
	error
	TokenUnreadable()
}

// isRefusal reports whether the token is rejected or unreadable. Unlike an outage, that time counts against the lease.
func isRefusal(err error) bool {
	_, unreadable := errors.AsType[unreadableToken](err)

	return unreadable || errors.Is(err, client.ErrUnauthorized) || errors.Is(err, client.ErrForbidden)
}
