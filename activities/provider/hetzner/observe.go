package hetzner

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
)

// visibilityWait is how long after the deadline of a lost create request its server may still appear.
const visibilityWait = 2 * time.Minute

var bootingStatuses = []hcloud.ServerStatus{hcloud.ServerStatusInitializing, hcloud.ServerStatusStarting}

// Get returns the server. It returns ErrNotFound if this cluster has no such server in that location.
func (b *backend) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	ctx, err := b.enter(ctx, id)
	if err != nil {
		return provider.Instance{}, err
	}
	server, err := b.lookupRecent(ctx, id.Name)
	if err != nil {
		return provider.Instance{}, err
	}
	if !b.is(server, id) {
		return provider.Instance{}, fmt.Errorf("server %s in %s: %w", id.Name, id.Place, provider.ErrNotFound)
	}
	return b.observe(server), nil
}

// List returns this provider's servers in all locations. Pages are numbered, so a deletion during the list can hide
// another server; the sweep confirms an absence with Get.
func (b *backend) List(ctx context.Context) (provider.Listing, error) {
	servers, err := b.servers.Get(urgent(ctx), time.Now())
	var listing provider.Listing
	for _, server := range servers {
		if b.marks.Owns(server.Name, server.Labels) {
			listing.Instances = append(listing.Instances, b.observe(server))
		}
	}
	return listing, err
}

// VisibilityDelay implements provider.LateLister. A create request that timed out can still take effect.
func (*backend) VisibilityDelay() time.Duration { return visibilityWait }

// is reports whether server, which may be nil, is this cluster's instance id.
func (b *backend) is(server *hcloud.Server, id provider.ID) bool {
	return server != nil && b.marks.Owns(server.Name, server.Labels) && server.Location.Name == locationOf(id)
}

// lookup returns the server with this name, or nil.
func (b *backend) lookup(ctx context.Context, name string) (*hcloud.Server, error) {
	server, _, err := b.api.Server.GetByName(ctx, name)
	return server, classify("get server "+name, err)
}

// lookupRecent is like lookup, but all polls of booting servers share one list. A list of every server would cost a
// request for each 50.
func (b *backend) lookupRecent(ctx context.Context, name string) (*hcloud.Server, error) {
	booting, err := b.booting.Get(ctx, time.Now().Add(-b.settings.bootInterval()))
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(booting, func(s *hcloud.Server) bool { return s.Name == name }); i >= 0 {
		return booting[i], nil
	}
	return b.lookup(ctx, name)
}

// serverLister returns a function that lists this provider's servers with one of the statuses, or with any.
func (b *backend) serverLister(statuses ...hcloud.ServerStatus) func(context.Context) ([]*hcloud.Server, error) {
	return func(ctx context.Context) ([]*hcloud.Server, error) {
		servers, err := b.api.Server.AllWithOpts(ctx, hcloud.ServerListOpts{ListOpts: b.ownResources(), Status: statuses, Sort: []string{"id:asc"}})
		return servers, classify("list the servers", err)
	}
}

func (b *backend) observe(server *hcloud.Server) provider.Instance {
	inst, port := b.marks.Read(server.Labels)
	inst.ID = provider.ID{Place: path.Join(server.Labels[labelProject], server.Location.Name), Name: server.Name}
	inst.Owner.Name = proxyName(server.Labels)
	inst.ProviderID, inst.CreatedAt = fmt.Sprint("hcloud://", server.ID), server.Created.UTC()
	inst.State, inst.Message = state(server)
	if inst.State == provider.Running {
		inst.Host, inst.Port = server.PublicNet.IPv4.IP.String(), port
	}
	return inst
}

func state(server *hcloud.Server) (provider.State, string) {
	message := "the server is " + string(server.Status)
	off := server.Status == hcloud.ServerStatusOff
	switch {
	case slices.Contains(bootingStatuses, server.Status), off && server.Locked: // A new server is briefly off.
		return provider.Provisioning, message
	case !off && server.Status != hcloud.ServerStatusRunning:
		return provider.Unknown, message
	case len(server.PublicNet.Firewalls) == 0:
		return provider.Stopped, "the server's firewall was removed"
	case server.PublicNet.IPv4.IsUnspecified():
		return provider.Stopped, "the server's IPv4 address was removed"
	case off:
		return provider.Halted, message
	}
	return provider.Running, ""
}
