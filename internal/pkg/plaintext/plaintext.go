// Package plaintext keeps tokens off the Internet: plain HTTP may carry one only to a private address or to a
// Kubernetes Service. The rule applies to the address that is dialed, because a name does not show where it leads.
package plaintext

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"

	"example.com/fairlead/api/client"
)

// Flag and Env turn the rule off for a command.
const (
	Flag = "allow-plaintext"
	Env  = "FAIRLEAD_ALLOW_PLAINTEXT"
)

// sharedSpace is the range of RFC 6598, which VPNs such as Tailscale use.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// Guard returns a transport like base that refuses to send an Authorization header against the rule. It then returns
// client.ErrPlaintext without having connected. If allowed is true, Guard returns base itself.
func Guard(base *http.Transport, allowed bool) http.RoundTripper {
	if allowed {
		return base
	}

	// Separate pools ensure that a token never reuses a connection that was not checked.
	checked := base.Clone()
	checked.DialContext = dial

	if base.Proxy != nil {
		checked.Proxy = func(r *http.Request) (*url.URL, error) {
			proxy, err := base.Proxy(r)
			if proxy != nil && err == nil {
				err = checkProxied(r.Context(), r.URL.Hostname())
			}

			return proxy, err
		}
	}

	return guard{base: base, checked: checked}
}

type guard struct{ base, checked *http.Transport }

// RoundTrip implements http.RoundTripper. An http.Client calls it again for each redirect.
func (g guard) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "http" && r.Header.Get("Authorization") != "" {
		return g.checked.RoundTrip(r)
	}

	return g.base.RoundTrip(r)
}

// dial connects to the server or to a proxy. It checks each address after the lookup, and before the first packet.
func dial(ctx context.Context, network, hostPort string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(hostPort) // the dialer reports a malformed one

	dialer := net.Dialer{ControlContext: func(ctx context.Context, _, resolved string, _ syscall.RawConn) error {
		address, err := netip.ParseAddrPort(resolved)
		if err != nil || !isTrusted(ctx, host, address.Addr()) {
			return refusal(host + " is not a private address")
		}

		return nil
	}}

	return dialer.DialContext(ctx, network, hostPort)
}

// checkProxied checks a host that a proxy will dial. The proxy may choose any of its addresses.
func checkProxied(ctx context.Context, host string) error {
	addresses := lookUp(ctx, host)
	isPublic := func(address netip.Addr) bool { return !isTrusted(ctx, host, address) }

	switch {
	case len(addresses) == 0 && !namesService(host):
		return refusal(host + " does not resolve here, so the proxy may reach it at a public address")
	case slices.ContainsFunc(addresses, isPublic):
		return refusal(host + " is not a private address")
	}

	return nil
}

func refusal(reason string) error {
	return fmt.Errorf("%w: %s; use https, or pass --%s, which `fairlead context add` can store", client.ErrPlaintext, reason, Flag)
}

// isTrusted reports whether host, which has resolved to address, may get a token over plain HTTP. Services count
// because their range may be public, as GKE's 34.118.224.0/20 is.
func isTrusted(ctx context.Context, host string, address netip.Addr) bool {
	address = address.Unmap()

	// Loopback and link-local addresses are not global.
	if !address.IsGlobalUnicast() || address.IsPrivate() || sharedSpace.Contains(address) || namesService(host) {
		return true
	}

	// NAME.NAMESPACE has the same form as example.com, so only the cluster's DNS can confirm a short name.
	return slices.ContainsFunc(serviceDomains(), func(domain string) bool {
		return slices.Contains(lookUp(ctx, host+"."+domain+"."), address)
	})
}

// namesService reports whether host ends as only a Service's name does. api.svc.example.com is an ordinary name,
// unless example.com is this cluster's domain.
func namesService(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))

	return slices.ContainsFunc(append(serviceDomains(), "svc", "svc.cluster.local"), func(domain string) bool {
		return strings.HasSuffix(host, "."+domain)
	})
}

// serviceDomains returns a pod's search domains for Services, NAMESPACE.svc.DOMAIN and svc.DOMAIN. It returns nil
// outside a pod.
func serviceDomains() (domains []string) {
	if os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return nil
	}

	config, _ := os.ReadFile("/etc/resolv.conf") // without it, no short name resolves

	for line := range strings.Lines(string(config)) {
		if list, ok := strings.CutPrefix(line, "search"); ok {
			domains = slices.DeleteFunc(strings.Fields(list), func(domain string) bool { return !strings.Contains("."+domain, ".svc.") })
		}
	}

	return domains
}

// lookUp returns the addresses of host, or none if the lookup fails.
func lookUp(ctx context.Context, host string) []netip.Addr {
	addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for i := range addresses {
		addresses[i] = addresses[i].Unmap()
	}

	return addresses
}
