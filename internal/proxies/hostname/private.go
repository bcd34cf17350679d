package hostname

import (
	"net/netip"
	"strings"

	"golang.org/x/net/publicsuffix"
)

// sharedSpace is the range of RFC 6598, which carriers and VPNs such as Tailscale use.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// IsPrivate reports whether an address has no meaning on the Internet. That includes loopback and link-local addresses.
func IsPrivate(address netip.Addr) bool {
	address = address.Unmap()

	return !address.IsGlobalUnicast() || address.IsPrivate() || sharedSpace.Contains(address)
}

// LooksPrivate reports whether a normalized host is a private address, or a name outside the Internet's top-level
// domains, such as db or search.internal.
func LooksPrivate(host string) bool {
	if address, err := netip.ParseAddr(host); err == nil {
		return IsPrivate(address)
	}

	// Any label may be a top-level domain by now, but a site's name has two.
	dot := strings.LastIndexByte(host, '.')
	_, delegated := publicsuffix.PublicSuffix("name" + host[max(dot, 0):])

	return dot < 0 || !delegated || strings.HasSuffix(host, ".home.arpa")
}
