package gcp

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"cloud.google.com/go/compute/apiv1/computepb"
	"google.golang.org/api/iterator"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// pageSize is the largest page size that the API allows in a list request.
const pageSize uint32 = 500

// Get returns the instance. It returns ErrNotFound if the instance does not exist, or if this cluster neither owns
// it nor can adopt it. An instance can be adopted if it was created by the legacy proxy operator, which Fairlead
// replaces.
func (b *backend) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	ref, err := locate(id)
	if err != nil {
		return provider.Instance{}, err
	}
	vm, err := b.getInstance(ctx, ref)
	if absent(err) || err == nil && !b.owns(vm) && !adoptable(vm) {
		return provider.Instance{}, fmt.Errorf("%s: %w", ref.path(), provider.ErrNotFound)
	}
	if err != nil {
		return provider.Instance{}, classify(ref.zone, err)
	}
	return b.observe(ref.project, vm), nil
}

// List returns this provider's instances in all zones of the project. Zones that could not be reached are recorded
// in Listing.Incomplete. The client requests a version of the API that always returns a partial result, and no longer
// has the parameter returnPartialSuccess.
func (b *backend) List(ctx context.Context) (provider.Listing, error) {
	project := b.settings.Project
	zones := b.instances.AggregatedList(ctx, &computepb.AggregatedListInstancesRequest{
		Project: project, MaxResults: new(pageSize),
		Filter: new(fmt.Sprintf("(labels.%s = %q) (labels.%s = %q)", cloud.MarkCluster, b.marks.Cluster, cloud.MarkProvider, b.marks.Provider)),
	})
	listing := provider.Listing{Incomplete: map[string]string{}}
	unreachable := func(scope string) { listing.Incomplete[project+"/"+path.Base(scope)] = "the zone is unreachable" }
	for {
		zone, err := zones.Next()
		page, _ := zones.Response.(*computepb.InstanceAggregatedList)
		for _, scope := range page.GetUnreachables() {
			unreachable(scope)
		}

		// Without the names of the missing zones, any instance may be missing.
		if isPartial(page.GetWarning()) && len(page.GetUnreachables()) == 0 {
			listing.Incomplete[project] = "some zones are unreachable"
		}

		if errors.Is(err, iterator.Done) {
			return listing, nil
		}
		if err != nil {
			return provider.Listing{}, classify("project "+project, err)
		}

		if isPartial(zone.Value.GetWarning()) {
			unreachable(zone.Key)
		}
		for _, vm := range zone.Value.GetInstances() {
			if b.owns(vm) {
				listing.Instances = append(listing.Instances, b.observe(project, vm))
			}
		}
	}
}

func isPartial(w *computepb.Warning) bool {
	return w.GetCode() == "UNREACHABLE" || w.GetCode() == "PARTIAL_SUCCESS"
}

func (b *backend) getInstance(ctx context.Context, ref instanceRef) (*computepb.Instance, error) {
	return b.instances.Get(ctx, &computepb.GetInstanceRequest{Project: ref.project, Zone: ref.zone, Instance: ref.name})
}

func (b *backend) observe(project string, vm *computepb.Instance) provider.Instance {
	ref := instanceRef{project, path.Base(vm.GetZone()), vm.GetName()}
	created, _ := time.Parse(time.RFC3339, vm.GetCreationTimestamp()) // The zero time means unknown.
	inst, port := b.marks.Read(vm.Labels)
	inst.ID = provider.ID{Place: project + "/" + ref.zone, Name: ref.name}
	inst.ProviderID, inst.CreatedAt = ref.path(), created.UTC()
	for _, item := range vm.GetMetadata().GetItems() {
		if item.GetKey() == cloud.MarkProxy {
			inst.Owner.Name = item.GetValue()
		}
	}
	if inst.State, inst.Message = state(vm); inst.State == provider.Running {
		inst.Host, inst.Port = ipAddress(vm), port
		if internal := vm.NetworkInterfaces[0].GetNetworkIP(); b.settings.InternalAddress && internal != inst.Host {
			inst.Host, inst.ExitIP = internal, inst.Host
		}
	}
	return inst
}

func state(vm *computepb.Instance) (provider.State, string) {
	message := "the instance is " + vm.GetStatus()
	switch vm.GetStatus() {
	case "PENDING", "PROVISIONING", "STAGING":
		return provider.Provisioning, message
	case "RUNNING":
		if ipAddress(vm) == "" {
			return provider.Provisioning, "waiting for an IP address"
		}
		return provider.Running, ""
	}
	if vm.GetScheduling().GetProvisioningModel() == "SPOT" {
		message += "; it is a Spot VM and may have been preempted"
	}
	return provider.Stopped, message
}

// ipAddress returns the VM's external address, or its internal address if the VM is configured without an external
// one.
func ipAddress(vm *computepb.Instance) string {
	if len(vm.NetworkInterfaces) == 0 {
		return ""
	}
	nic := vm.NetworkInterfaces[0]
	if len(nic.AccessConfigs) > 0 {
		return nic.AccessConfigs[0].GetNatIP()
	}
	return nic.GetNetworkIP()
}
