package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"example.com/fairlead/api/client"
)

// Explain adds a remedy to connection and authentication errors, and returns others unchanged.
func (c *Connection) Explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing listens at %s; start `fairlead dev` or `fairlead api`, or set --%s; on the machine of `fairlead server`, start it and use sudo: %w", c.URL, flagURL, err)
	case errors.Is(err, client.ErrUnauthorized) && c.TokenFile == "":
		return fmt.Errorf("%s requires a token; set --%s (`fairlead dev` writes one to %s); on the machine of `fairlead server`, use sudo: %w", c.URL, flagTokenFile, DefaultTokenFile, err)
	case errors.Is(err, client.ErrUnauthorized):
		return fmt.Errorf("%s rejected the token in %s; check --%s: %w", c.URL, c.TokenFile, flagTokenFile, err)
	case errors.Is(err, client.ErrForbidden):
		return fmt.Errorf("the token in %s lacks the required scope or namespace; check --%s: %w", c.TokenFile, flagTokenFile, err)
	case errors.Is(err, fs.ErrNotExist) && c.TokenFile != "":
		return fmt.Errorf("%w; check --%s", err, flagTokenFile)
	}
	return err
}
