package hetzner

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
)

// placeFirewalls is the ID.Place of a leftover firewall, which has no location.
const placeFirewalls = "firewalls"

// Leftovers lists the held addresses and the firewalls that no server uses.
func (b *backend) Leftovers(ctx context.Context) ([]provider.Leftover, error) {
	ctx = urgent(ctx)
	// The sweep has just listed the servers.
	servers, err := b.servers.Get(ctx, time.Now().Add(-time.Minute))
	if err != nil {
		return nil, err
	}

	// A deletion's list waits its turn under the rate limit, and can time out there.
	held, err := b.held.Refresh(ctx)
	if err != nil {
		return nil, err
	}
	var unused []provider.Leftover
	for _, address := range held {
		if !releasable(address) {
			continue
		}
		// The sweep retains a leftover that is named after the server of an existing Proxy. Once the successor
		// exists and the hold has expired, report the address under its own name, so that the sweep releases it.
		id := provider.ID{Place: address.Location.Name, Name: address.Labels[labelHeldFor]}
		replaced := slices.ContainsFunc(servers, func(s *hcloud.Server) bool { return s.Name == id.Name && heldName(s.Name, s.ID) != address.Name })
		if replaced && time.Now().After(heldUntil(address)) {
			id.Name = address.Name
		}
		unused = append(unused, provider.Leftover{ID: id, CreatedAt: address.Created})
	}
	firewalls, err := b.firewalls.Get(ctx, time.Now())
	for _, firewall := range firewalls {
		if len(firewall.AppliedTo) == 0 {
			unused = append(unused, provider.Leftover{ID: provider.ID{Place: placeFirewalls, Name: firewall.Name}, CreatedAt: firewall.Created})
		}
	}
	return unused, err
}

// Reclaim deletes an address or a firewall. Hetzner refuses if it is in use.
func (b *backend) Reclaim(ctx context.Context, id provider.ID) error {
	if id.Place == placeFirewalls {
		firewalls, err := b.listFirewalls(ctx)
		if i := slices.IndexFunc(firewalls, func(f *hcloud.Firewall) bool { return f.Name == id.Name }); i >= 0 {
			return b.deleteFirewall(ctx, firewalls[i])
		}
		return err
	}
	// Leftovers has just listed the addresses.
	held, err := b.held.Get(ctx, time.Now().Add(-time.Minute))
	for _, address := range held {
		if address.Name == id.Name || address.Labels[labelHeldFor] == id.Name && address.AssigneeID == 0 {
			err = errors.Join(err, b.deleteAddress(ctx, address))
		}
	}
	return err
}
