// Package cloud has what the providers for public clouds share: pacing of API requests, ownership marks, a cache of
// stockouts, shared short-lived lists, and common settings.
package cloud

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// carrierNAT is the shared address space of RFC 6598, which netip does not count as private.
var carrierNAT = netip.MustParsePrefix("100.64.0.0/10")

// Settings are the fields that every cloud's block of the providers file has. Embed them in the provider's own.
type Settings struct {
	// Endpoint replaces the URL of the cloud's API, as for an emulator. On EC2, it serves both EC2 and STS. The other
	// defaults are `https://compute.googleapis.com` and `https://api.hetzner.cloud/v1`.
	Endpoint string `json:"endpoint"`
	// StockoutCooldown is how long a worker avoids a zone and machine type after a stockout, or on EC2 a quota error.
	// The default is 5m.
	StockoutCooldown *metav1.Duration `json:"stockoutCooldown"`
	// AllowedClients has the CIDRs that clients must connect from, in addition to any login. Include the gateway, and
	// the workers, which run the health checks. On EC2 and Hetzner it also sets the firewall, and defaults to the
	// worker's IPv4 address if that is public. Hetzner accepts at most 100, and no /0.
	AllowedClients []string `json:"allowedClients"`
	// DenyDestinations has the CIDRs that clients cannot reach, in addition to private, loopback, link-local and
	// metadata addresses.
	DenyDestinations []string `json:"denyDestinations"`
	// AllowDestinations has the private addresses and CIDRs that clients may reach, unless `denyDestinations` has them.
	// It never opens a loopback, link-local or metadata address.
	AllowDestinations []string `json:"allowDestinations"`
}

// Validate returns an error that starts with the name of the invalid setting.
func (s Settings) Validate() error {
	u, err := url.Parse(s.Endpoint)
	switch {
	case s.Endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("endpoint must be an http or https URL")
	case s.Cooldown() < 0:
		return errors.New("stockoutCooldown must not be negative")
	}
	return s.Access().Validate()
}

// Cooldown returns how long a zone is skipped after a stockout.
func (s Settings) Cooldown() time.Duration {
	return crawl.DurationOr(s.StockoutCooldown, 5*time.Minute)
}

// Access returns the restrictions for Squid.
func (s Settings) Access() squid.Access {
	return squid.Access{AllowedClients: s.AllowedClients, DenyDestinations: s.DenyDestinations, AllowDestinations: s.AllowDestinations}
}

// Clients returns the sources that a proxy's firewall admits. The default is the IPv4 address with which this host
// reaches endpoint, the URL of the cloud's API. Behind NAT, that address is not the one that a proxy would see, so
// Clients returns provider.ErrPermanent. The settings must be valid.
func (s Settings) Clients(ctx context.Context, endpoint string) ([]netip.Prefix, error) {
	var clients []netip.Prefix
	for _, cidr := range s.AllowedClients {
		if prefix := netip.MustParsePrefix(cidr).Masked(); !slices.Contains(clients, prefix) {
			clients = append(clients, prefix)
		}
	}
	if len(clients) > 0 {
		return clients, nil
	}
	own, err := sourceAddress(ctx, endpoint)
	if err != nil {
		return nil, fmt.Errorf("find this host's address, the default of allowedClients: %w", err)
	}
	return defaultClients(own)
}

// DefaultClient returns the one source that Clients returns if allowedClients is empty.
func DefaultClient(ctx context.Context, endpoint string) (netip.Prefix, error) {
	clients, err := Settings{}.Clients(ctx, endpoint)
	if err != nil {
		return netip.Prefix{}, err
	}

	return clients[0], nil
}

// Places returns prefix+zone for each zone, in order and without repeats.
func Places(prefix string, zones []string) []string {
	var places []string
	for _, zone := range zones {
		if !slices.Contains(places, prefix+zone) {
			places = append(places, prefix+zone)
		}
	}
	return places
}

// sourceAddress reads the routing table by connecting a UDP socket, which sends no packet.
func sourceAddress(ctx context.Context, endpoint string) (netip.Addr, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return netip.Addr{}, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp4", net.JoinHostPort(u.Hostname(), "443"))
	if err != nil {
		return netip.Addr{}, err
	}
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return local.Addr(), errors.Join(err, conn.Close())
}

func defaultClients(own netip.Addr) ([]netip.Prefix, error) {
	if own.IsPrivate() || own.IsLinkLocalUnicast() || carrierNAT.Contains(own) {
		return nil, fmt.Errorf("set allowedClients in the provider's settings to the public addresses of Fairlead and your crawlers, "+
			"such as [203.0.113.7/32]; it has no default because this host's address %s is private: %w", own, provider.ErrPermanent)
	}
	return []netip.Prefix{netip.PrefixFrom(own, own.BitLen())}, nil
}
