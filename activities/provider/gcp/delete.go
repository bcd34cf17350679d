package gcp

import (
	"context"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
)

// Delete starts deleting the instance. If the instance has a static address, Delete also waits to release it,
// and returns ErrBusy if ctx is done first.
func (b *backend) Delete(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	foreign, err := b.deleteInstance(ctx, ref)
	if err == nil && !foreign {
		err = b.releaseAddress(ctx, ref)
	}
	return classify(ref.zone, err)
}

// DeleteRetaining starts deleting the instance and retains its static address.
func (b *backend) DeleteRetaining(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	release, err := b.pacer.Admit(ctx)
	if err != nil {
		return err
	}
	defer release()
	_, err = b.deleteInstance(ctx, ref)
	return classify(ref.zone, err)
}

// deleteInstance does not touch an instance of another owner, and reports it as foreign.
func (b *backend) deleteInstance(ctx context.Context, ref instanceRef) (foreign bool, err error) {
	err = poll(ctx, "another operation on "+ref.name, func() (bool, error) {
		vm, err := b.getInstance(ctx, ref)
		if err != nil {
			return false, err
		}
		if foreign = !b.owns(vm) && !adoptable(vm); foreign {
			return true, nil
		}
		_, err = b.instances.Delete(ctx, &computepb.DeleteInstanceRequest{Project: ref.project, Zone: ref.zone, Instance: ref.name})
		if hasCode(err, notReadyCodes) {
			return false, nil
		}
		return true, err
	})
	return foreign, ignoreAbsent(err)
}
