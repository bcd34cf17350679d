// Package registrylogin exchanges the process's workload identity for logins to the registries of AWS, Google Cloud
// and Azure. It looks for no cloud credentials until a login is requested.
package registrylogin

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/googleauth"
)

const (
	// exchangeTimeout bounds one exchange, with all its requests.
	exchangeTimeout = 20 * time.Second
	// coolDown is how long after an exchange neither its failure nor a refusal of its token causes another. Otherwise
	// each request of each add-on would wait for a token service that is down.
	coolDown = 30 * time.Second
)

// Logins caches a login for each registry. It is safe for concurrent use.
type Logins struct {
	client  *http.Client
	now     func() time.Time
	flights fetch.Flights[registry, entry]
	google  googleauth.Finder

	mu      sync.Mutex
	entries map[registry]entry
}

type registry struct {
	provider addons.RegistryProvider
	host     string
}

// token is the result of an exchange.
type token struct {
	login   fetch.Credentials
	expires time.Time
}

// entry holds a registry's newest token, and the outcome of its last exchange.
type entry struct {
	token

	renewAt, coolsUntil time.Time
	err                 error
}

// New returns Logins that send their own requests through transport. The clouds' libraries may use other clients.
func New(transport http.RoundTripper, now func() time.Time) *Logins {
	// A redirect could pass a token in the request's body to another host.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

	return &Logins{client: &http.Client{Transport: transport, CheckRedirect: stay}, now: now, entries: map[registry]entry{}}
}

// Issuer returns the issuer of one cloud's logins. Those of the same cloud are equal.
func (l *Logins) Issuer(provider addons.RegistryProvider) fetch.Issuer { return issuer{l, provider} }

type issuer struct {
	*Logins

	provider addons.RegistryProvider
}

// Login implements fetch.Issuer. If a renewal fails, it returns the previous token until that expires.
func (i issuer) Login(ctx context.Context, host string, refused fetch.Credentials) (fetch.Credentials, error) {
	if err := i.provider.Check("oci://" + host); err != nil {
		return fetch.Credentials{}, fetch.Permanent("%w", err)
	}

	r := registry{i.provider, host}

	e := i.cached(r)
	if e.isDue(i.now(), refused) {
		e = i.renew(ctx, r, refused)
	}

	usable := e.login != refused && i.now().Before(e.expires)
	if e.err != nil && !usable {
		return fetch.Credentials{}, fmt.Errorf("log in with the worker's %s identity: %w", i.provider, e.err)
	}

	return e.login, nil
}

func (l *Logins) cached(r registry) entry {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.entries[r]
}

// isDue reports whether an exchange should start.
func (e entry) isDue(now time.Time, refused fetch.Credentials) bool {
	if e.err != nil || e.login == refused {
		return !now.Before(e.coolsUntil)
	}

	return !now.Before(e.renewAt)
}

// renew runs an exchange, or waits for the one in progress, and stores the outcome.
func (l *Logins) renew(ctx context.Context, r registry, refused fetch.Credentials) entry {
	// Google's library ignores the context, so the wait needs a timeout too.
	wait, cancel := context.WithTimeout(ctx, exchangeTimeout+time.Second)
	defer cancel()

	e, err := l.flights.Join(wait, r, exchangeTimeout, func(ctx context.Context) (entry, error) {
		if e := l.cached(r); !e.isDue(l.now(), refused) { // another caller has just renewed it
			return e, nil
		}

		fresh, err := l.exchange(ctx, r)

		return l.store(r, fresh, err), nil
	})
	if err != nil {
		e = l.cached(r)
		e.err = fetch.Temporary("wait for the token service: %w", err)
	}

	return e
}

func (l *Logins) exchange(ctx context.Context, r registry) (token, error) {
	switch r.provider {
	case addons.RegistryProviderAWS:
		return l.aws(ctx, r.host)
	case addons.RegistryProviderGCP:
		return l.gcp(ctx)
	default:
		return l.azure(ctx, r.host)
	}
}

func (l *Logins) store(r registry, fresh token, err error) entry {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := l.now()

	e := l.entries[r]
	if err == nil {
		// Renewing at half the lifetime leaves the other half for an outage.
		e = entry{token: fresh, renewAt: now.Add(fresh.expires.Sub(now) / 2)}
	}

	e.err = err
	e.coolsUntil = now.Add(coolDown)
	l.entries[r] = e

	return e
}
