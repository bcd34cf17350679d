package hetzner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// bootWait is how long Create waits for a new server. The workflow polls one that takes longer.
const bootWait = 35 * time.Second

// accountLimit is the key under which the stockout cache holds a limit of the whole account.
var accountLimit cloud.Capacity

// Prepare validates the token, the location and the server type. A Proxy that fails here has created nothing, so it
// can be deleted even if the token never works.
func (b *backend) Prepare(ctx context.Context, req provider.Request) error {
	c, err := b.recentCatalog(ctx)
	if err != nil {
		return err
	}
	return c.validate(locationOf(req.ID), block(&req.Spec).ServerType)
}

// Create creates or starts the server, and then releases the addresses that need no longer be held.
func (b *backend) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	ctx, err := b.enter(ctx, req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	created, err := b.ensureServer(ctx, req)
	if err != nil {
		return provider.Instance{}, err
	}
	server, err := b.awaitBoot(ctx, created)
	if err == nil && req.Incarnation > 1 {
		err = b.releasePredecessors(ctx, req, server)
	}
	if err != nil {
		return provider.Instance{}, err
	}
	return b.observe(server), nil
}

// ensureServer returns the server, and the action that creates it if this call started one.
func (b *backend) ensureServer(ctx context.Context, req provider.Request) (result hcloud.ServerCreateResult, err error) {
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return result, err
	}
	defer release()
	if result.Server, err = b.lookup(ctx, req.Name); err != nil {
		return result, err
	}
	if result.Server == nil {
		result, err = b.insert(ctx, req)
		if !hcloud.IsError(err, hcloud.ErrorCodeUniquenessError) {
			return result, err
		}
		if result.Server, err = b.lookup(ctx, req.Name); err != nil {
			return result, err
		}
	}
	return result, b.resume(ctx, req, result.Server)
}

// resume verifies that an existing server is the requested one, and starts it if it is off.
func (b *backend) resume(ctx context.Context, req provider.Request, server *hcloud.Server) error {
	switch {
	case server == nil || server.Status == hcloud.ServerStatusDeleting:
		return fmt.Errorf("server %s is being created or deleted: %w", req.Name, provider.ErrBusy)
	case !b.marks.Owns(server.Name, server.Labels) || server.Labels[cloud.MarkUID] != req.Owner.UID:
		return fmt.Errorf("server %s exists and does not belong to this Proxy; rename or remove it: %w", req.Name, provider.ErrPermanent)
	case server.Location.Name != locationOf(req.ID):
		// This class makes the workflow try the other locations, and so find the server. If the spec no longer
		// allows its location, the sweep deletes it as an orphan.
		return fmt.Errorf("server %s already exists in %s: %w", req.Name, server.Location.Name, provider.ErrNoCapacity)
	case b.observe(server).State == provider.Halted:
		_, _, err := b.api.Server.Poweron(ctx, server)
		server.Status = hcloud.ServerStatusStarting
		return classify("start server "+req.Name, err)
	}
	return nil
}

// insert sends the create request, and repeats it if it can remove the cause of a refusal.
func (b *backend) insert(ctx context.Context, req provider.Request) (result hcloud.ServerCreateResult, err error) {
	opts, chosen, err := b.definition(ctx, req)
	if err != nil {
		return result, err
	}
	firewall, err := b.ensureFirewall(ctx, req.Spec.ListenPort(), cacheAge)
	if err != nil {
		return result, err
	}
	for {
		result, refusal := b.post(ctx, opts, firewall)
		retry := false
		switch {
		case refusal == nil:
			provider.ReportProgress(ctx, fmt.Sprintf("ordered a %s in %s for %s", chosen.name, opts.Location.Name, chosen.cost()))
		case hcloud.IsError(refusal, hcloud.ErrorCodeResourceLimitExceeded):
			// A held address counts against the account's limit. A server that may get an old address is better
			// than no server.
			if retry, err = b.releaseAtLimit(ctx, req.Name, refusal); retry {
				b.stockouts.Forget(accountLimit)
			}
		case hcloud.IsError(refusal, hcloud.ErrorCodeInvalidInput, hcloud.ErrorCodeNotFound):
			// The firewall may have been deleted with its last server.
			cached := firewall
			firewall, err = b.ensureFirewall(ctx, req.Spec.ListenPort(), 0)
			retry = err == nil && firewall.ID != cached.ID
		}
		if !retry {
			return result, cmp.Or(err, refusal)
		}
	}
}

func (b *backend) post(ctx context.Context, opts hcloud.ServerCreateOpts, firewall *hcloud.Firewall) (hcloud.ServerCreateResult, error) {
	if err := b.stockouts.Check(accountLimit); err != nil {
		return hcloud.ServerCreateResult{}, err
	}
	opts.Firewalls = []*hcloud.ServerCreateFirewall{{Firewall: *firewall}}
	result, _, err := b.api.Server.Create(ctx, opts)
	return result, b.createError(cloud.Capacity{Place: opts.Location.Name, MachineType: opts.ServerType.Name}, err)
}

// createError classifies the failure of a create request or action, and records a stockout.
func (b *backend) createError(wanted cloud.Capacity, cause error) error {
	err := classify(fmt.Sprintf("create a %s in %s", wanted.MachineType, wanted.Place), cause)
	if hcloud.IsError(cause, hcloud.ErrorCodeResourceLimitExceeded) {
		wanted = accountLimit
	}
	if errors.Is(err, provider.ErrQuotaExceeded) {
		// Without the SDK's error, so that a cached refusal does not release one more held address.
		class := provider.ErrNoCapacity
		if wanted == accountLimit {
			class = provider.ErrQuotaExceeded
		}
		b.stockouts.Record(wanted, fmt.Errorf("%s: %w", hcloud.StabilizeError(cause).Error(), class))
	}
	return err
}

// awaitBoot waits until the server has booted, because a stockout can still fail the action that creates it. Hetzner
// then deletes the server. After bootWait, awaitBoot returns the server as it is.
func (b *backend) awaitBoot(ctx context.Context, created hcloud.ServerCreateResult) (server *hcloud.Server, err error) {
	server = created.Server
	for start := time.Now(); server == nil || slices.Contains(bootingStatuses, server.Status); {
		if time.Since(start)+b.settings.bootInterval() > bootWait {
			break
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(b.settings.bootInterval()):
		}
		if server, err = b.lookupRecent(ctx, created.Server.Name); server == nil && err == nil {
			err = b.actionError(ctx, created)
		}
		if err != nil {
			return nil, err
		}
	}
	if server == nil {
		return nil, fmt.Errorf("server %s was created, but is not listed", created.Server.Name)
	}
	return server, nil
}

// actionError returns an error if the action that creates a server is known to have failed.
func (b *backend) actionError(ctx context.Context, created hcloud.ServerCreateResult) error {
	if created.Action == nil {
		return nil
	}
	server := created.Server
	action, _, err := b.api.Action.GetByID(ctx, created.Action.ID)
	if action == nil || action.Error() == nil {
		return classify("get the action that creates server "+server.Name, err)
	}
	cause := hcloud.Error{Code: hcloud.ErrorCode(action.ErrorCode), Message: action.ErrorMessage}
	return fmt.Errorf("%w: %w", provider.ErrInsertFailed, b.createError(cloud.Capacity{Place: server.Location.Name, MachineType: server.ServerType.Name}, cause))
}
