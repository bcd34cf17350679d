package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"strings"
	"syscall"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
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
		return explain.WithRemedy(err, fmt.Sprintf("nothing listens at %s; %s", c.URL, c.howToReach()))
	case c.isUnknownHost(err):
		return explain.WithRemedy(err, fmt.Sprintf("cannot resolve the host of %s; check --%s", c.URL, flagURL))
	case errors.Is(err, client.ErrUnauthorized) && c.TokenFile == "":
		return explain.WithRemedy(err, fmt.Sprintf("%s requires a token; set --%s (`fairlead dev` writes one to %s); with the chart, %s; "+
			"on the machine of `fairlead server`, use sudo", c.URL, flagTokenFile, DefaultTokenFile, cmp.Or(c.offerContext(), "see `helm get notes`")))
	case errors.Is(err, client.ErrUnauthorized) && c.offerContext() != "":
		return explain.WithRemedy(err, fmt.Sprintf("%s rejected the token in %s; check --%s; with the chart, %s", c.URL, c.TokenFile, flagTokenFile, c.offerContext()))
	case errors.Is(err, client.ErrUnauthorized):
		return explain.WithRemedy(err, fmt.Sprintf("%s rejected the token in %s; check --%s", c.URL, c.TokenFile, flagTokenFile))
	case errors.Is(err, client.ErrForbidden):
		return fmt.Errorf("%w; the token in %s lacks the required scope or namespace, so check --%s", err, c.TokenFile, flagTokenFile)
	case errors.Is(err, fs.ErrNotExist) && c.TokenFile != "":
		return fmt.Errorf("%w; check --%s", err, flagTokenFile)
	}
	return err
}

// isUnknownHost reports whether err says that the host of the API has no address.
func (c *Connection) isUnknownHost(err error) bool {
	lookup, failed := errors.AsType[*net.DNSError](err)

	return failed && strings.Contains(c.URL, lookup.Name)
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
