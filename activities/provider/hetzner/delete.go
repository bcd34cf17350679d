package hetzner

import (
	"context"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// Delete deletes the server, any address that is held for it, and the firewall if this was its last server.
func (b *backend) Delete(ctx context.Context, id provider.ID) error {
	ctx, err := b.enter(ctx, id)
	if err != nil {
		return err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	spared, err := b.deleteServer(ctx, id, false)
	if err != nil {
		return err
	}
	if _, err := b.releaseAddresses(ctx, id.Name, spared); err != nil {
		return err
	}
	return b.whileBusy(ctx, func() error { return b.deleteUnusedFirewalls(ctx) })
}

// DeleteRetaining deletes the server and holds its address, so that the replacement gets another one.
func (b *backend) DeleteRetaining(ctx context.Context, id provider.ID) error {
	ctx, err := b.enter(ctx, id)
	if err != nil {
		return err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	_, err = b.deleteServer(ctx, id, true)
	return err
}

// Disown removes the ownership labels. The server retains its firewall.
func (b *backend) Disown(ctx context.Context, id provider.ID) error {
	ctx, err := b.enter(ctx, id)
	if err != nil {
		return err
	}
	server, err := b.lookup(ctx, id.Name)
	if err != nil || !b.is(server, id) {
		return err
	}
	// An update replaces all labels.
	cloud.Unmark(server.Labels)
	_, _, err = b.api.Server.Update(ctx, server, hcloud.ServerUpdateOpts{Labels: server.Labels})
	return classify("update the labels of server "+id.Name, ignore(err, hcloud.ErrorCodeNotFound))
}

// deleteServer does not touch a server of another owner or location, and returns it as spared.
func (b *backend) deleteServer(ctx context.Context, id provider.ID, hold bool) (spared *hcloud.Server, err error) {
	server, err := b.lookup(ctx, id.Name)
	if err != nil || !b.is(server, id) {
		return server, err
	}
	if server.Status == hcloud.ServerStatusDeleting {
		return nil, nil
	}
	if hold {
		if err := b.holdAddress(ctx, server); err != nil {
			return nil, err
		}
	}
	// The deletion frees quota for another server.
	defer b.stockouts.Forget(accountLimit)
	return nil, b.whileBusy(ctx, func() error {
		_, _, err := b.api.Server.DeleteWithResult(ctx, server)
		return classify("delete server "+id.Name, ignore(err, hcloud.ErrorCodeNotFound))
	})
}
