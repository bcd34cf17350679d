package hetzner

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// labelHeldFor marks a held address with the name of its server. Hetzner creates and deletes an address with its
// server, and often gives a released address to the next one. A held address outlives its server instead.
const labelHeldFor = cloud.MarkPrefix + "held-for"

// labelHeldUntil is the Unix time until which an address that may be banned is kept from all new servers.
const labelHeldUntil = cloud.MarkPrefix + "held-until"

// holdTime outlasts the default cooldown after a third consecutive ban, and adds at most one billed hour.
const holdTime = 50 * time.Minute

// HoldsAddress implements provider.AddressHolder.
func (*backend) HoldsAddress() {}

// holdAddress marks the server's address and turns off its automatic deletion. One request does both, so the
// address cannot outlive its server unmarked.
func (b *backend) holdAddress(ctx context.Context, server *hcloud.Server) error {
	if server.PublicNet.IPv4.ID == 0 {
		return nil
	}
	address, _, err := b.api.PrimaryIP.GetByID(ctx, server.PublicNet.IPv4.ID)
	// An address without automatic deletion is either held already, or one that the user wants to retain.
	if address != nil && address.AutoDelete {
		labels := b.ownLabels(labelHeldFor, server.Name)
		labels[labelHeldUntil] = fmt.Sprint(time.Now().Add(holdTime).Unix())
		_, _, err = b.api.PrimaryIP.Update(ctx, address, hcloud.PrimaryIPUpdateOpts{
			Name: heldName(server.Name, server.ID), AutoDelete: new(false), Labels: &labels,
		})
	}
	return classify("hold the address of server "+server.Name, ignore(err, hcloud.ErrorCodeNotFound))
}

// releasePredecessors releases the earlier addresses of a Proxy whose new server is live. If bans replace that Proxy's
// servers, each address is retained for holdTime, or the next replacement in the pool would get it and its cooldowns.
func (b *backend) releasePredecessors(ctx context.Context, req provider.Request, live *hcloud.Server) error {
	if r := req.Spec.Replacement; r == nil || r.Bans == nil {
		_, err := b.releaseAddresses(ctx, req.Name, live)
		return err
	}
	// The sweep normally releases these addresses, but it can be configured to delete nothing.
	held, err := b.held.Get(ctx, time.Now().Add(-time.Minute))
	for _, address := range held {
		if err == nil && address.Labels[labelHeldFor] == req.Name && releasable(address) && time.Now().After(heldUntil(address)) {
			err = b.deleteAddress(ctx, address)
		}
	}
	return err
}

// releaseAtLimit releases a held address after the account's limit refused the server with this name, and reports
// whether there was one. Another Proxy's address is released only if the limit is the one on addresses.
func (b *backend) releaseAtLimit(ctx context.Context, name string, refusal error) (released bool, err error) {
	if strings.Contains(strings.ToLower(refusal.Error()), "primary ip") {
		held, err := b.held.Get(ctx, time.Now())
		if err != nil {
			return false, err
		}
		held = slices.DeleteFunc(slices.Clone(held), func(a *hcloud.PrimaryIP) bool { return !releasable(a) })
		if len(held) > 0 {
			oldest := slices.MinFunc(held, func(x, y *hcloud.PrimaryIP) int { return heldUntil(x).Compare(heldUntil(y)) })
			err = b.deleteAddress(ctx, oldest)
			return err == nil, err
		}
	}
	return b.releaseAddresses(ctx, name, nil)
}

// releaseAddresses deletes the addresses that are held for the server with this name, and reports whether there was
// one. It skips the address of live, which is the server that has the name now, or nil.
func (b *backend) releaseAddresses(ctx context.Context, name string, live *hcloud.Server) (released bool, err error) {
	held, err := b.held.Get(ctx, time.Now())
	if err != nil {
		return false, err
	}
	for _, address := range held {
		// A deleted server's address stays assigned to it for some seconds. Any other assignee is in use.
		unused := address.AssigneeID == 0 || address.Name == heldName(name, address.AssigneeID) && (live == nil || live.ID != address.AssigneeID)
		if address.Labels[labelHeldFor] != name || !unused || address.Protection.Delete {
			continue
		}
		if err := b.whileBusy(ctx, func() error { return b.deleteAddress(ctx, address) }); err != nil {
			return false, err
		}
		released = true
	}
	return released, nil
}

func (b *backend) deleteAddress(ctx context.Context, address *hcloud.PrimaryIP) error {
	_, err := b.api.PrimaryIP.Delete(ctx, address)
	if hcloud.IsError(err, "must_be_unassigned") {
		return fmt.Errorf("address %s is still assigned: %w", address.IP, provider.ErrBusy)
	}
	return classify("release address "+address.IP.String(), ignore(err, hcloud.ErrorCodeNotFound))
}

func (b *backend) listHeld(ctx context.Context) ([]*hcloud.PrimaryIP, error) {
	held, err := b.api.PrimaryIP.AllWithOpts(ctx, hcloud.PrimaryIPListOpts{ListOpts: b.ownResources(), Sort: []string{"id:desc"}})
	return held, classify("list the held addresses", err)
}

func releasable(a *hcloud.PrimaryIP) bool { return a.AssigneeID == 0 && !a.Protection.Delete }

// heldUntil returns a time in the past if the label is missing or malformed.
func heldUntil(a *hcloud.PrimaryIP) time.Time {
	seconds, _ := strconv.ParseInt(a.Labels[labelHeldUntil], 10, 64)
	return time.Unix(seconds, 0)
}

func heldName(serverName string, serverID int64) string { return fmt.Sprint(serverName, "-", serverID) }
