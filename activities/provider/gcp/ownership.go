package gcp

import (
	"context"
	"fmt"
	"maps"
	"regexp"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// labelLegacyUID marks the instances of the legacy operator, which Fairlead replaces.
const labelLegacyUID = "proxy-operator-uid"

var labelValue = regexp.MustCompile(`^[-_a-z0-9]{1,63}$`)

// Disown removes the ownership labels. A static address stays with the instance.
func (b *backend) Disown(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	vm, err := b.getInstance(ctx, ref)
	if err == nil && (b.owns(vm) || adoptable(vm)) {
		cloud.Unmark(vm.Labels)
		delete(vm.Labels, labelLegacyUID)
		err = b.saveLabels(ctx, ref, vm)
	}
	return classify(ref.zone, ignoreAbsent(err))
}

// claim verifies that vm belongs to the request's Proxy. If vm is an instance of the legacy operator, claim adopts
// it by adding Fairlead's labels.
func (b *backend) claim(ctx context.Context, ref instanceRef, req provider.Request, vm *computepb.Instance) error {
	if adoptable(vm) {
		maps.Copy(vm.Labels, b.marks.For(req))
		return b.saveLabels(ctx, ref, vm)
	}
	if !b.owns(vm) || vm.Labels[cloud.MarkUID] != req.Owner.UID {
		return fmt.Errorf("instance %s exists and does not belong to this Proxy; rename or remove it: %w", ref.name, provider.ErrPermanent)
	}
	return nil
}

func (b *backend) owns(vm *computepb.Instance) bool { return b.marks.Owns(vm.GetName(), vm.Labels) }

func adoptable(vm *computepb.Instance) bool {
	return vm.Labels[cloud.MarkUID] == "" && vm.GetName() == provider.InstanceName(vm.Labels[labelLegacyUID])
}

func (b *backend) saveLabels(ctx context.Context, ref instanceRef, vm *computepb.Instance) error {
	op, err := b.instances.SetLabels(ctx, &computepb.SetLabelsInstanceRequest{
		Project: ref.project, Zone: ref.zone, Instance: ref.name,
		InstancesSetLabelsRequestResource: &computepb.InstancesSetLabelsRequest{Labels: vm.Labels, LabelFingerprint: vm.LabelFingerprint},
	})
	if asAPIError(err).code == "conditionNotMet" {
		return fmt.Errorf("the labels changed concurrently: %w", provider.ErrTransient)
	}
	if err != nil {
		return err
	}
	return b.await(ctx, ref, op.Proto())
}
