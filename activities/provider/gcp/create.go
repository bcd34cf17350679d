package gcp

import (
	"context"
	"fmt"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
)

// capacityPool identifies the capacity that a stockout applies to. A stockout means that a zone has run out of
// a machine type.
type capacityPool struct {
	place, machineType string
	spot               bool
}

// Prepare checks access to the zone before anything is created. Compute Engine answers 403 for a mistyped zone
// or project, so after a failed Create the workflow could never confirm that the instance does not exist.
func (b *backend) Prepare(ctx context.Context, req provider.Request) error {
	t, err := locate(req.ID)
	if err != nil {
		return err
	}
	release, err := b.admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	// A 404 that names the instance proves access. A missing project also yields a 404, but without that name.
	if _, err = b.getInstance(ctx, t); hasCode(err, notFoundCodes) && strings.Contains(asAPIError(err).message, t.name) {
		return nil
	}
	return classify(t.zone, err)
}

// Create inserts the instance, or resumes an earlier insert, and waits for the
// operation to finish.
func (b *backend) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	t, err := locate(req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	if _, err := b.Places(ctx, req.Owner.Namespace, &req.Spec); err != nil {
		return provider.Instance{}, err
	}
	release, err := b.admit(ctx)
	if err != nil {
		return provider.Instance{}, err
	}
	defer release()
	vm, err := b.ensureInstance(ctx, t, req, provider.Settled(ctx))
	if err == nil && vm.GetStatus() != "RUNNING" {
		// Another insert may have started in the meantime.
		vm, err = b.ensureInstance(ctx, t, req, false)
	}
	if hasCode(err, stockoutCodes) {
		b.stockouts.Set(poolOf(req), asAPIError(err).Error(), b.settings.stockoutCooldown())
	}
	if err == nil {
		err = b.claim(ctx, t, req, vm)
	}
	if err != nil {
		return provider.Instance{}, classify(t.zone, err)
	}
	return b.observe(t.project, vm), nil
}

// ensureInstance returns the instance, inserting it if it does not exist. It first waits for an unfinished
// earlier insert, unless settled is true, which means that there is none.
func (b *backend) ensureInstance(ctx context.Context, t target, req provider.Request, settled bool) (vm *computepb.Instance, err error) {
	var history inserts
	if !settled {
		if history, err = b.instanceInserts(ctx, t); err != nil {
			return nil, err
		}
	}
	// An instance is visible while it is being inserted, and disappears if that fails.
	if op := history.pending(); op != nil {
		if err := b.awaitInsert(ctx, t, op); err != nil {
			return nil, err
		}
	}
	if vm, err := b.getInstance(ctx, t); !absent(err) {
		return vm, err
	}
	if err := b.insertInstance(ctx, t, req, history); err != nil {
		return nil, err
	}
	vm, err = b.getInstance(ctx, t)
	if absent(err) {
		return nil, fmt.Errorf("%w: the instance was deleted immediately: %w", provider.ErrInsertFailed, provider.ErrTransient)
	}
	return vm, err
}

func (b *backend) insertInstance(ctx context.Context, t target, req provider.Request, history inserts) error {
	requestID, earlier := history.next("instance", req)
	if earlier != nil {
		return b.awaitInsert(ctx, t, earlier)
	}
	// The stockout cooldown is shared by all Proxies, so that a large pool causes no more failing inserts than
	// one Proxy.
	if message, ok := b.stockouts.Get(poolOf(req)); ok {
		return fmt.Errorf("%s: %w", message, provider.ErrQuotaExceeded)
	}
	vm, err := b.definition(t, req)
	if err != nil {
		return err
	}
	if req.Spec.GCP.Address == addressStatic {
		vm.NetworkInterfaces[0].AccessConfigs[0].NatIP, err = b.reserveAddress(ctx, t, req)
	} else if req.Incarnation > 1 { // The previous incarnation may have had a static address.
		err = b.releaseAddress(ctx, t)
	}
	if err != nil {
		return err
	}
	op, err := b.instances.Insert(ctx, &computepb.InsertInstanceRequest{Project: t.project, Zone: t.zone, RequestId: &requestID, InstanceResource: vm})
	if hasCode(err, existsCodes) {
		return nil
	}
	if err != nil {
		return err
	}
	return b.awaitInsert(ctx, t, op.Proto())
}

func poolOf(req provider.Request) capacityPool {
	return capacityPool{req.Place, req.Spec.GCP.MachineType, req.Spec.GCP.Spot}
}
