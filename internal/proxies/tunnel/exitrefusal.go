package tunnel

import "net/netip"

// This file defines how a proxy with one of the machine's own exit addresses says that it did not try to connect to a
// target. The gateway and the prober do not blame the proxy for such a response.

// Each header's value is the proxy's exit address. The proxy removes both headers from the responses of targets.
const (
	// HeaderUnroutable means that the target has no address of the exit's IP version.
	HeaderUnroutable = "Fairlead-Unroutable-From"
	// HeaderDenied means that the target's address is private, link-local or the machine's own.
	HeaderDenied = "Fairlead-Denied-From"
)

// IPVersion returns "IPv4" or "IPv6" for the value of a header, or "" if the value is not an address.
func IPVersion(value string) string {
	if value == "" { // the usual case; a parse error would allocate
		return ""
	}
	switch exit, _ := netip.ParseAddr(value); {
	case exit.Is4():
		return "IPv4"
	case exit.Is6():
		return "IPv6"
	}
	return ""
}
