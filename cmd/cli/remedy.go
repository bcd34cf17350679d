package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"syscall"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/contexts"
)

// Explain adds a remedy to connection and authentication errors, and returns others unchanged.
func (c *Connection) Explain(err error) error {
	switch {
	case err == nil:
		return nil
	case c.selected != nil: // the remedies below name flags that a context refuses
		return c.selected.Explain(err)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing listens at %s; %s: %w", c.URL, c.howToReach(), err)
	case errors.Is(err, client.ErrUnauthorized) && c.TokenFile == "":
		return fmt.Errorf("%s requires a token; set --%s (`fairlead dev` writes one to %s); with the chart, %s; "+
			"on the machine of `fairlead server`, use sudo: %w", c.URL, flagTokenFile, DefaultTokenFile, cmp.Or(c.offerContext(), "see `helm get notes`"), err)
	case errors.Is(err, client.ErrUnauthorized) && c.offerContext() != "":
		return fmt.Errorf("%s rejected the token in %s; check --%s; with the chart, %s: %w", c.URL, c.TokenFile, flagTokenFile, c.offerContext(), err)
	case errors.Is(err, client.ErrUnauthorized):
		return fmt.Errorf("%s rejected the token in %s; check --%s: %w", c.URL, c.TokenFile, flagTokenFile, err)
	case errors.Is(err, client.ErrForbidden):
		return fmt.Errorf("the token in %s lacks the required scope or namespace; check --%s: %w", c.TokenFile, flagTokenFile, err)
	case errors.Is(err, fs.ErrNotExist) && c.TokenFile != "":
		return fmt.Errorf("%w; check --%s", err, flagTokenFile)
	}
	return err
}

// offerContext returns the advice to pass --context, or "" if the user has chosen an address. At the default one, nothing
// listens, or `fairlead console` does.
func (c *Connection) offerContext() string {
	if c.flags == nil || c.urlGiven() || c.URL != DefaultURL {
		return ""
	}

	return contexts.Offer(c.flags)
}

// howToReach returns the remedy for a refused connection. Only the settings hint at the kind of installation.
func (c *Connection) howToReach() string {
	const (
		pods     = "check that the API is ready with `kubectl get pods -A -l app.kubernetes.io/name=fairlead`"
		forwards = "with the chart, start both port forwards in `helm get notes`, and " + pods
	)

	chart := c.offerContext()

	switch u, err := url.Parse(c.URL); {
	case err == nil && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return "check --" + flagURL + ", and that Fairlead runs there; with the chart, " + pods
	case chart != "":
		return "with the chart, " + chart + "; otherwise set --" + flagURL + ", or start `fairlead dev`, or start `fairlead server` and use sudo"
	case c.TokenFile == DefaultTokenFile:
		return "start `fairlead dev` or `fairlead api`, or set --" + flagURL
	case c.TokenFile != "":
		return forwards + "; otherwise start Fairlead, or set --" + flagURL
	}

	return "set --" + flagURL + "; " + forwards + "; on the machine of `fairlead server`, start it and use sudo; for a trial, start `fairlead dev`"
}
