package forward

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"syscall"

	"example.com/fairlead/internal/proxies/tunnel"
)

var errUnroutable = errors.New("the target has no address in the IP version")

// useExit makes d.from an exit address.
func (d *dialer) useExit(allowDestinations string) error {
	allowed, err := ParseAllowedDestinations(strings.FieldsFunc(allowDestinations, func(r rune) bool { return r == ',' }))
	if err != nil {
		return fmt.Errorf("--%s: %w", flagAllow, err)
	}
	d.isExit = true
	// Control gets the resolved address that is about to be dialed, so no name or DNS answer can bypass the check.
	d.Control = func(_, address string, socket syscall.RawConn) error {
		target, err := netip.ParseAddrPort(address)
		if err != nil {
			return fmt.Errorf("%q: %w", address, ErrDenied)
		}
		if err := allowed.Check(target.Addr()); err != nil {
			return err
		}
		// If the exit has been removed from the machine, binding it would still succeed, but no reply would arrive.
		if err := (ExitRanges{}).Verify(d.from); err != nil {
			return err
		}

		return PrepareExitSocket(socket)
	}
	return nil
}

// explain marks the response to a failed request as the proxy's own (RFC 9209), so that the gateway tries another
// proxy.
func (d *dialer) explain(h http.Header, err error) {
	if !d.isExit {
		return
	}
	cause := "destination_unavailable"
	switch {
	case errors.Is(err, errUnroutable):
		cause = "destination_ip_unroutable"
		h.Set(tunnel.HeaderUnroutable, d.from.String())
	case errors.Is(err, ErrDenied):
		cause = "destination_ip_prohibited"
		h.Set(tunnel.HeaderDenied, d.from.String())
	}
	h.Set("Proxy-Status", "fairlead; error="+cause)
}

// removeRefusalHeaders keeps a target from imitating the proxy's refusals.
func removeRefusalHeaders(r *http.Response) error {
	r.Header.Del(tunnel.HeaderUnroutable)
	r.Header.Del(tunnel.HeaderDenied)
	return nil
}
