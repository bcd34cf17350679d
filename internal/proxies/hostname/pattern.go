package hostname

import (
	"fmt"
	"net/netip"
	"strings"
)

// Any is the pattern that matches every host.
const Any = "*"

// NormalizePattern is like Normalize, and also accepts Any and "*.domain". The latter matches the subdomains at
// any depth, but not the domain itself.
func NormalizePattern(text string) (string, error) {
	if text == Any {
		return Any, nil
	}
	if !strings.Contains(text, "*") {
		return Normalize(text)
	}
	domain, isPattern := strings.CutPrefix(text, "*.")
	domain, err := Normalize(domain)
	_, notAddress := netip.ParseAddr(domain)
	if !isPattern || err != nil || domain == "" || notAddress == nil {
		return "", fmt.Errorf("%q is not a pattern; use *.shop.example for all subdomains, or * for all hosts", text)
	}
	return "*." + domain, nil
}

// Match returns the entry of the most specific pattern that matches a normalized host. It does not allocate.
func Match[T any](byPattern map[string]T, host string) (entry T, found bool) {
	if len(byPattern) == 0 || host == "" {
		return entry, false
	}
	entry, found = byPattern[host]
	pattern := append(make([]byte, 0, maxName+1), '*')
	for i := 0; i < len(host) && !found; i++ {
		if host[i] == '.' {
			entry, found = byPattern[string(append(pattern, host[i:]...))]
		}
	}
	if !found {
		entry, found = byPattern[Any]
	}
	return entry, found
}
