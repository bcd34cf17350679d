package gcp

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
)

const (
	labelPrefix      = "fairlead-"
	labelCluster     = labelPrefix + "cluster"
	labelProvider    = labelPrefix + "provider"
	labelNamespace   = labelPrefix + "namespace"
	labelUID         = labelPrefix + "uid"
	labelIncarnation = labelPrefix + "incarnation"
	labelHash        = labelPrefix + "hash"
	labelPort        = labelPrefix + "port"
	// metadataName is the key of the instance metadata that holds the Proxy's name. A label cannot hold the name,
	// because not every name is a valid label value.
	metadataName = "fairlead-proxy"
	// labelLegacyUID marks the instances of the legacy operator, which Fairlead replaces.
	labelLegacyUID = "proxy-operator-uid"
)

var labelValue = regexp.MustCompile(`^[-_a-z0-9]{1,63}$`)

// Disown removes the ownership labels. A static address stays with the instance.
func (b *backend) Disown(ctx context.Context, id provider.ID) error {
	ref, err := locate(id)
	if err != nil {
		return err
	}
	vm, err := b.getInstance(ctx, ref)
	if err == nil && (b.owns(vm) || adoptable(vm)) {
		maps.DeleteFunc(vm.Labels, func(key, _ string) bool { return strings.HasPrefix(key, labelPrefix) || key == labelLegacyUID })
		err = b.saveLabels(ctx, ref, vm)
	}
	return classify(ref.zone, ignoreAbsent(err))
}

// claim verifies that vm belongs to the request's Proxy. If vm is an instance of the legacy operator, claim adopts
// it by adding Fairlead's labels.
func (b *backend) claim(ctx context.Context, ref instanceRef, req provider.Request, vm *computepb.Instance) error {
	if adoptable(vm) {
		maps.Copy(vm.Labels, b.labels(req))
		return b.saveLabels(ctx, ref, vm)
	}
	if !b.owns(vm) || vm.Labels[labelUID] != req.Owner.UID {
		return fmt.Errorf("instance %s exists and does not belong to this Proxy; rename or remove it: %w", ref.name, provider.ErrPermanent)
	}
	return nil
}

func (b *backend) labels(req provider.Request) map[string]string {
	return map[string]string{
		labelCluster:     b.clusterLabel(),
		labelProvider:    b.name,
		labelNamespace:   req.Owner.Namespace,
		labelUID:         req.Owner.UID,
		labelIncarnation: fmt.Sprint(req.Incarnation),
		labelHash:        strings.Replace(req.Hash, ":", "_", 1),
		labelPort:        fmt.Sprint(req.Spec.ListenPort()),
	}
}

// clusterLabel is the cluster ID, or its digest if it is not a valid label value.
func (b *backend) clusterLabel() string {
	if labelValue.MatchString(b.clusterID) {
		return b.clusterID
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(b.clusterID)))
}

// owns reports whether vm is an instance of this cluster. It checks the name as well as the labels, because
// cloning an instance copies its labels.
func (b *backend) owns(vm *computepb.Instance) bool {
	return vm.Labels[labelCluster] == b.clusterLabel() && vm.GetName() == provider.InstanceName(vm.Labels[labelUID])
}

func adoptable(vm *computepb.Instance) bool {
	return vm.Labels[labelUID] == "" && vm.GetName() == provider.InstanceName(vm.Labels[labelLegacyUID])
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
