package squid

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
)

var (
	// alwaysDenied keeps clients away from cloud metadata services, which hand out the machine's credentials.
	alwaysDenied = []string{
		"169.254.0.0/16",
		"fe80::/10",
		"fd00:ec2::254/128",  // Amazon EC2
		"fd20:ce::254/128",   // Compute Engine
		"100.100.100.200/32", // Alibaba Cloud
	}
	// loopback is denied by Squid's own ACL to_localhost.
	loopback = []string{"127.0.0.0/8", "0.0.0.0/32", "::/127"}
	// privateNetworks and gkeServices are denied unless allowDestinations lists them.
	privateNetworks = []string{"10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"}
	// gkeServices is GKE's default range for Services. It is not private, but exists only inside a cluster.
	gkeServices = []string{"34.118.224.0/20"}
	// defaultDenials ends every denyDestinations that the chart of 0.13.0 wrote.
	defaultDenials = slices.Concat(privateNetworks, gkeServices)
)

// Runner is implemented by the providers that start a Squid. Find it with provider.As.
type Runner interface {
	// Access returns the provider's lists as the user wrote them.
	Access() Access
}

// FirewallRunner is a Runner that also applies allowedClients with a firewall. For such a provider an empty list
// means a default, not everyone, and its own check names the instances that admit other clients.
type FirewallRunner interface {
	Runner
	// DefaultClient returns the source that the firewall admits if allowedClients is empty.
	DefaultClient(ctx context.Context) (netip.Prefix, error)
}

// Access restricts who may use a proxy and what the proxy may reach. It is stored as JSON with each instance.
type Access struct {
	// AllowedClients are the CIDRs that clients may connect from. Empty allows all.
	AllowedClients []string `json:"allowedClients,omitempty"`
	// DenyDestinations are CIDRs to deny in addition to private, loopback and link-local addresses.
	DenyDestinations []string `json:"denyDestinations,omitempty"`
	// AllowDestinations are the private addresses and CIDRs to permit, unless DenyDestinations has them.
	AllowDestinations []string `json:"allowDestinations,omitempty"`
}

// Validate returns an error that starts with the name of the invalid setting.
func (a Access) Validate() error {
	for _, entry := range a.AllowDestinations {
		switch prefix := parse(entry); {
		case !prefix.IsValid():
			return fmt.Errorf("allowDestinations: %q is not an address or a CIDR such as 10.1.0.0/16", entry)
		case difference(slices.Concat(loopback, alwaysDenied), nil).ContainsPrefix(prefix):
			return fmt.Errorf("allowDestinations: %q is a loopback, link-local or metadata address, which Squid always denies", entry)
		}
	}

	return cmp.Or(validateCIDRs("allowedClients", a.AllowedClients), validateCIDRs("denyDestinations", a.DenyDestinations))
}

// Narrows reports whether a refuses a destination or a client that `before` permits. Both are read with today's
// defaults, so only an edit can narrow.
func (a Access) Narrows(before Access) bool {
	return !covers(before.denied(), a.denied()) || !covers(a.clients(), before.clients())
}

// DeniesMore reports whether the user's denyDestinations has gained a destination. An instance of release 0.12.0 may permit
// that one, even if it is private.
func (a Access) DeniesMore(before Access) bool {
	// The chart of 0.13.0 writes the defaults when the user removes their list.
	removed := before.DenyDestinations != nil && slices.Equal(a.DenyDestinations, defaultDenials)

	return !removed && !covers(before.writtenDenials(), a.writtenDenials())
}

// writtenDenials returns denyDestinations without the defaults that the chart of 0.13.0 appends to the user's list.
// The records of running instances retain them.
func (a Access) writtenDenials() []string {
	if n := len(a.DenyDestinations) - len(defaultDenials); n > 0 && slices.Equal(a.DenyDestinations[n:], defaultDenials) {
		return a.DenyDestinations[:n]
	}

	return a.DenyDestinations
}

// Digest identifies the permitted destinations and clients, however the lists are written. It changes with a default.
func (a Access) Digest() string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, difference(a.denied(), nil).Ranges(), difference(a.clients(), nil).Ranges())))
}

// Warnings describes the lists that may not do what their author meant, each with its remedy.
func (a Access) Warnings() (warnings []string) {
	// Up to release 0.12.0, a list permitted the private networks that it omitted. The author of any
	// allowDestinations, even an empty one, knows the present rule.
	omitted := slices.DeleteFunc(slices.Clone(privateNetworks), func(network string) bool { return covers(a.writtenDenials(), []string{network}) })
	if a.DenyDestinations != nil && a.AllowDestinations == nil && len(omitted) > 0 {
		warnings = append(warnings, "new proxies deny every private network, although denyDestinations omits "+strings.Join(omitted, ", ")+
			": list those that they must reach in allowDestinations, or set allowDestinations: [] to confirm that there are none")
	}

	for _, entry := range a.AllowDestinations {
		if covers(a.DenyDestinations, []string{entry}) {
			warnings = append(warnings, "allowDestinations has "+entry+", but denyDestinations overrides it: remove the private networks from denyDestinations, which does not need them")
		}
	}

	return warnings
}

// denied returns the CIDRs that a proxy refuses, besides loopback.
//
// The allowed networks are cut out of the private ones instead of getting a rule of their own. Squid matches an ACL
// if any address of a host does, so such a rule would admit a host with one allowed and one denied address.
func (a Access) denied() []string {
	denied := slices.Concat(alwaysDenied, a.DenyDestinations)

	for _, prefix := range difference(defaultDenials, a.AllowDestinations).Prefixes() {
		denied = append(denied, prefix.String())
	}

	return denied
}

// clients returns the CIDRs that a proxy admits.
func (a Access) clients() []string {
	if len(a.AllowedClients) == 0 {
		return []string{"0.0.0.0/0", "::/0"}
	}

	return a.AllowedClients
}

func (a Access) admitsAnyone() bool {
	return slices.ContainsFunc(a.clients(), func(cidr string) bool { return strings.HasSuffix(cidr, "/0") })
}

// covers reports whether `outer` has every address of `inner`.
func covers(outer, inner []string) bool { return len(difference(inner, outer).Ranges()) == 0 }

// difference returns the addresses that are in `entries` but not in `except`. It skips invalid entries.
func difference(entries, except []string) *netipx.IPSet {
	var builder netipx.IPSetBuilder

	for _, entry := range entries {
		builder.AddPrefix(parse(entry))
	}

	for _, entry := range except {
		builder.RemovePrefix(parse(entry))
	}

	set, _ := builder.IPSet() // The error only lists the skipped entries.

	return set
}

// parse reads an address or a CIDR. The result is invalid for any other text.
func parse(entry string) netip.Prefix {
	if addr, err := netip.ParseAddr(entry); err == nil {
		return netip.PrefixFrom(addr, addr.BitLen())
	}

	prefix, _ := netip.ParsePrefix(entry)

	return prefix.Masked()
}
