package forward

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// ErrDenied means that a proxy may not connect to a destination.
var ErrDenied = errors.New("denied unless process.allowDestinations lists it")

var (
	// reserved lists the unicast networks outside the Internet that netip.Addr has no method for.
	reserved = []netip.Prefix{
		netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("192.0.0.0/24"),
		netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("::/96"), netip.MustParsePrefix("64:ff9b:1::/48"), netip.MustParsePrefix("fec0::/10"),
	}
	// nat64 addresses stand for the IPv4 address in their last four bytes (RFC 6052).
	nat64 = netip.MustParsePrefix("64:ff9b::/96")
)

// AllowedDestinations lists the exceptions to the denied destinations.
type AllowedDestinations []netip.Prefix

// ParseAllowedDestinations parses addresses and CIDRs.
func ParseAllowedDestinations(entries []string) (AllowedDestinations, error) {
	var allowed AllowedDestinations
	for _, entry := range entries {
		prefix, err := netip.ParsePrefix(entry)
		if addr, addrErr := netip.ParseAddr(entry); addrErr == nil {
			prefix, err = addr.Prefix(addr.BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%q is not an address or a CIDR such as 10.1.0.0/16", entry)
		}
		allowed = append(allowed, prefix)
	}
	return allowed, nil
}

// Check returns an error unless a proxy may connect to the resolved address addr. Allowing a network admits its
// private addresses, but not the machine's own or link-local ones, which have to be listed singly.
func (a AllowedDestinations) Check(addr netip.Addr) error {
	addr = addr.Unmap().WithZone("")
	if nat64.Contains(addr) {
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	contains := func(p netip.Prefix) bool { return p.Contains(addr) }
	switch {
	case slices.Contains(a, netip.PrefixFrom(addr, addr.BitLen())):
		return nil
	case !addr.IsGlobalUnicast():
		return fmt.Errorf("%s is a loopback, link-local or multicast address: %w", addr, ErrDenied)
	case (addr.IsPrivate() || slices.ContainsFunc(reserved, contains)) && !slices.ContainsFunc(a, contains):
		return fmt.Errorf("%s is a private address: %w", addr, ErrDenied)
	}
	local, _, err := lookUpRoute(addr)
	if local {
		return fmt.Errorf("%s is an address of the proxy's machine: %w", addr, ErrDenied)
	}
	return err
}
