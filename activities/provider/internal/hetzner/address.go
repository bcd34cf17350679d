package hetzner

import (
	"context"
	"fmt"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/internal/cloud"
)

// labelHeldFor marks a held address with the name of its server. Hetzner creates and deletes an address with its
// server, and often gives a released address to the next one. A held address outlives its server instead.
const labelHeldFor = cloud.MarkPrefix + "held-for"

// HoldsAddress implements optional.AddressHolder.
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
		_, _, err = b.api.PrimaryIP.Update(ctx, address, hcloud.PrimaryIPUpdateOpts{
			Name: heldName(server.Name, server.ID), AutoDelete: new(false), Labels: new(b.ownLabels(labelHeldFor, server.Name)),
		})
	}
	return classify("hold the address of server "+server.Name, ignore(err, hcloud.ErrorCodeNotFound))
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

func heldName(serverName string, serverID int64) string { return fmt.Sprint(serverName, "-", serverID) }
