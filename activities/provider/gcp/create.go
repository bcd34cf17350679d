package gcp

import (
	"context"
	"fmt"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// Prepare checks access to the zone before anything is created. After a failed Create, the workflow needs a 404 to
// confirm that no instance was left behind. For a mistyped zone or project, Compute Engine may answer 403 instead,
// so without this check the workflow could wait for that 404 forever.
func (b *backend) Prepare(ctx context.Context, req provider.Request) error {
	ref, err := locate(req.ID)
	if err != nil {
		return err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	// A 404 that names the instance proves access. A missing project also yields a 404, but without that name.
	if _, err = b.getInstance(ctx, ref); hasCode(err, notFoundCodes) && strings.Contains(asAPIError(err).message, ref.name) {
		return nil
	}
	return classify(ref.zone, err)
}

// Create inserts the instance, or resumes an earlier insert, and waits for the
// operation to finish.
func (b *backend) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	ref, err := locate(req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	if _, err := b.Places(ctx, req.Owner.Namespace, &req.Spec); err != nil {
		return provider.Instance{}, err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return provider.Instance{}, err
	}
	defer release()
	vm, err := b.ensureInstance(ctx, ref, req, provider.Settled(ctx))
	if err == nil && vm.GetStatus() != "RUNNING" {
		// An earlier insert operation may still be creating this instance. Pass settled=false to search for that
		// operation and wait for it, even if the caller believes that every earlier insert has finished
		// (provider.Settled).
		vm, err = b.ensureInstance(ctx, ref, req, false)
	}
	if hasCode(err, stockoutCodes) {
		b.stockouts.Record(capacityOf(req), fmt.Errorf("%s: %w", asAPIError(err).Error(), provider.ErrQuotaExceeded))
	}
	if err == nil {
		err = b.claim(ctx, ref, req, vm)
	}
	if err != nil {
		return provider.Instance{}, classify(ref.zone, err)
	}
	return b.observe(ref.project, vm), nil
}

// ensureInstance returns the instance, inserting it if it does not exist. It first waits for an unfinished
// earlier insert, unless settled is true, which means that there is none.
func (b *backend) ensureInstance(ctx context.Context, ref instanceRef, req provider.Request, settled bool) (vm *computepb.Instance, err error) {
	var history inserts
	if !settled {
		if history, err = b.instanceInserts(ctx, ref); err != nil {
			return nil, err
		}
	}
	// Wait for the insert before getting the instance. An instance is visible while it is being inserted, and
	// disappears if the insert fails.
	if op := history.pending(); op != nil {
		if err := b.awaitInsert(ctx, ref, op); err != nil {
			return nil, err
		}
	}
	if vm, err := b.getInstance(ctx, ref); !absent(err) {
		return vm, err
	}
	if err := b.insertInstance(ctx, ref, req, history); err != nil {
		return nil, err
	}
	vm, err = b.getInstance(ctx, ref)
	if absent(err) {
		return nil, fmt.Errorf("%w: the instance was deleted immediately: %w", provider.ErrInsertFailed, provider.ErrTransient)
	}
	return vm, err
}

func (b *backend) insertInstance(ctx context.Context, ref instanceRef, req provider.Request, history inserts) error {
	requestID, earlier := history.nextRequestID("instance", req)
	if earlier != nil {
		return b.awaitInsert(ctx, ref, earlier)
	}
	// Fail without calling the API if this zone recently ran out of the machine type.
	if err := b.stockouts.Check(capacityOf(req)); err != nil {
		return err
	}
	vm, err := b.definition(ref, req)
	if err != nil {
		return err
	}
	if req.Spec.GCP.Address == addressStatic {
		vm.NetworkInterfaces[0].AccessConfigs[0].NatIP, err = b.reserveAddress(ctx, ref, req)
	} else if req.Incarnation > 1 { // This instance replaces one that may have had a static address.
		err = b.releaseAddress(ctx, ref)
	}
	if err != nil {
		return err
	}
	op, err := b.instances.Insert(ctx, &computepb.InsertInstanceRequest{Project: ref.project, Zone: ref.zone, RequestId: &requestID, InstanceResource: vm})
	if hasCode(err, existsCodes) {
		return nil
	}
	if err != nil {
		return err
	}
	return b.awaitInsert(ctx, ref, op.Proto())
}

func capacityOf(req provider.Request) cloud.Capacity {
	return cloud.Capacity{Place: req.Place, MachineType: req.Spec.GCP.MachineType, Spot: req.Spec.GCP.Spot}
}
