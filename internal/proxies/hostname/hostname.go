// Package hostname normalizes target hosts, so that cooldowns, budgets and ban rules agree on
// their spelling.
package hostname

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// The length limits of DNS.
const (
	maxName  = 253
	maxLabel = 63
)

// Normalize returns a host without its port: a name in lower case and punycode, or an IP address.
// Empty text yields an empty host.
func Normalize(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	if len(text) > maxName {
		return "", fmt.Errorf("is longer than %d bytes", maxName)
	}
	name, address, ok := splitPort(text)
	if ok && address.IsValid() {
		return address.Unmap().String(), nil
	}
	if ok {
		name, ok = asciiName(name)
	}
	if !ok {
		return "", fmt.Errorf("%q is not a host; use a name or address such as shop.example or [2001:db8::1], without scheme or path, "+
			"and punycode for non-ASCII names", text)
	}
	return name, nil
}

// splitPort removes the port, and returns either a name or an address.
func splitPort(text string) (name string, address netip.Addr, ok bool) {
	if inner, bracketed := strings.CutPrefix(text, "["); bracketed {
		inner, port, closed := strings.Cut(inner, "]")
		address, ok = parseAddress(inner)
		return "", address, ok && closed && address.Is6() && (port == "" || isPort(port))
	}
	if address, ok = parseAddress(text); ok { // an IPv6 address without brackets has no port
		return "", address, true
	}
	name = text
	if before, _, found := strings.Cut(text, ":"); found {
		if name = before; !isPort(text[len(before):]) {
			return "", address, false
		}
	}
	if address, ok = parseAddress(strings.TrimSuffix(name, ".")); ok {
		return "", address, true
	}
	return name, netip.Addr{}, true
}

// parseAddress parses an IP address. It rejects IPv6 zones, which are meaningful only on one machine.
func parseAddress(text string) (netip.Addr, bool) {
	// Rule out most names first, because a parse error allocates.
	if text == "" || text[0] > '9' && !strings.Contains(text, ":") {
		return netip.Addr{}, false
	}
	address, err := netip.ParseAddr(text)
	return address, err == nil && address.Zone() == ""
}

func isPort(text string) bool {
	number, found := strings.CutPrefix(text, ":")
	_, err := strconv.ParseUint(number, 10, 16)
	return found && err == nil
}

// asciiName returns a name in lower case and punycode, and reports whether it is valid. A name that is already
// ASCII may have underscores and hyphens anywhere, because such hosts exist.
func asciiName(name string) (string, bool) {
	if !utf8.ValidString(name) {
		return "", false
	}
	if strings.ContainsFunc(name, func(r rune) bool { return r > '~' }) {
		ascii, err := idna.Lookup.ToASCII(name)
		if err != nil {
			return "", false
		}
		name = ascii
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))

	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > maxLabel || strings.ContainsFunc(label, notInLabels) {
			return "", false
		}
	}

	// A name whose last label is a number is a malformed IP address. The gateway calls this for each request, and a
	// failed strconv.ParseUint would allocate.
	last := name[strings.LastIndexByte(name, '.')+1:]
	isNumber := strings.Trim(last, "0123456789") == ""

	return name, len(name) <= maxName && !isNumber
}

func notInLabels(r rune) bool {
	return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' && r != '_'
}
