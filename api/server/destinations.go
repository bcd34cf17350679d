package server

import (
	"net/netip"
	"slices"
	"strings"
)

// describeDestinations completes the timeline's message about a new provider with its allowDestinations. The addresses
// that expose the machine itself come first, because the timeline shortens a long message.
func describeDestinations(allowed []string) string {
	if len(allowed) == 0 {
		return ""
	}

	message := "; allowDestinations: " + strings.Join(allowed, ", ")

	local := slices.DeleteFunc(slices.Clone(allowed), func(entry string) bool { return !admitsLocalAddress(entry) })
	if len(local) > 0 {
		message = ", with access to the machine's own services at " + strings.Join(local, ", ") + " (loopback or link-local)" + message
	}

	return message
}

// admitsLocalAddress reports whether an entry of allowDestinations admits a loopback or link-local address. Only a
// single address does, never a network.
func admitsLocalAddress(entry string) bool {
	addr, _ := netip.ParseAddr(entry) // invalid for a CIDR
	if prefix, err := netip.ParsePrefix(entry); err == nil && prefix.IsSingleIP() {
		addr = prefix.Addr()
	}

	// A connection to the unspecified address goes to loopback.
	return addr.IsLoopback() || addr.IsLinkLocalUnicast() || addr.IsUnspecified()
}
