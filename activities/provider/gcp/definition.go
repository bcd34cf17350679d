package gcp

import (
	"encoding/base64"
	"fmt"
	"strings"
	"unicode/utf8"

	"cloud.google.com/go/compute/apiv1/computepb"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
	"example.com/fairlead/activities/provider/squid"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

const (
	addressStatic crawl.Address = "static"
	addressNone   crawl.Address = "none"

	maxMetadataValue = 256 << 10
)

// definition returns the body of the insert request.
func (b *backend) definition(ref instanceRef, req provider.Request) (*computepb.Instance, error) {
	spec := req.Spec.GCP
	items, err := b.metadata(req)
	if err != nil {
		return nil, err
	}
	disk := &computepb.AttachedDiskInitializeParams{SourceImage: new(imagePath(spec.Image))}
	if spec.DiskSizeGB > 0 {
		disk.DiskSizeGb = &spec.DiskSizeGB
	}
	vm := &computepb.Instance{
		Name:              &ref.name,
		MachineType:       new(qualify("zones/"+ref.zone+"/machineTypes/", spec.MachineType)),
		Labels:            b.marks.For(req),
		Metadata:          &computepb.Metadata{Items: items},
		Tags:              &computepb.Tags{Items: spec.Tags},
		Disks:             []*computepb.AttachedDisk{{Boot: new(true), AutoDelete: new(true), InitializeParams: disk}},
		NetworkInterfaces: []*computepb.NetworkInterface{networkInterface(ref, spec)},
	}
	if spec.Spot {
		vm.Scheduling = &computepb.Scheduling{
			ProvisioningModel: new("SPOT"), InstanceTerminationAction: new("STOP"), OnHostMaintenance: new("TERMINATE"), AutomaticRestart: new(false),
		}
	}
	if spec.ServiceAccount != "" {
		vm.ServiceAccounts = []*computepb.ServiceAccount{{Email: &spec.ServiceAccount, Scopes: scopes(spec.Scopes)}}
	}
	if spec.ShieldedVM {
		vm.ShieldedInstanceConfig = &computepb.ShieldedInstanceConfig{EnableSecureBoot: new(true), EnableVtpm: new(true), EnableIntegrityMonitoring: new(true)}
	}
	return vm, nil
}

func (b *backend) metadata(req provider.Request) ([]*computepb.Items, error) {
	spec := req.Spec.GCP
	data, err := squid.UserData(req, b.settings.Access(), spec.Address != addressNone || spec.IPv6)
	if err != nil {
		return nil, err
	}
	// The Proxy's name goes into the metadata, because not every name is a valid label value.
	items := []*computepb.Items{{Key: new(cloud.MarkProxy), Value: &req.Owner.Name}}
	key, value := "user-data", string(data)
	if req.UserData == nil {
		key = "startup-script" // Not every image has cloud-init, but all have Google's guest agent, which runs this script.
	}
	if !utf8.Valid(data) { // for example, gzip
		value = base64.StdEncoding.EncodeToString(data)
		items = append(items, &computepb.Items{Key: new("user-data-encoding"), Value: new("base64")})
	}
	if len(value) > maxMetadataValue {
		return nil, fmt.Errorf("spec.cloudInit exceeds Compute Engine's limit of 256 KiB: %w", provider.ErrPermanent)
	}
	return append(items, &computepb.Items{Key: &key, Value: &value}), nil
}

func networkInterface(ref instanceRef, spec *crawl.GCPSettings) *computepb.NetworkInterface {
	nic := &computepb.NetworkInterface{}
	if spec.Network != "" {
		nic.Network = new(qualify("global/networks/", spec.Network))
	}
	if spec.Subnetwork != "" {
		nic.Subnetwork = new(qualify("regions/"+ref.region()+"/subnetworks/", spec.Subnetwork))
	}
	if spec.Address != addressNone {
		nic.AccessConfigs = []*computepb.AccessConfig{{Name: new("External NAT"), Type: new("ONE_TO_ONE_NAT")}}
	}
	if spec.IPv6 {
		nic.StackType = new("IPV4_IPV6")
		nic.Ipv6AccessConfigs = []*computepb.AccessConfig{{Name: new("External IPv6"), Type: new("DIRECT_IPV6"), NetworkTier: new("PREMIUM")}}
	}
	return nic
}

func scopes(names []string) []string {
	if len(names) == 0 {
		return []string{scopePrefix + "cloud-platform"}
	}
	var urls []string
	for _, name := range names {
		urls = append(urls, qualify(scopePrefix, name))
	}
	return urls
}

// imagePath expands the short forms NAME, family/FAMILY and PROJECT/FAMILY.
func imagePath(image string) string {
	parts := strings.Split(image, "/")
	switch {
	case len(parts) > 2:
		return image
	case len(parts) == 1 || parts[0] == "family":
		return "global/images/" + image
	}
	return "projects/" + parts[0] + "/global/images/family/" + parts[1]
}

// qualify prefixes a bare name and returns a path or URL unchanged.
func qualify(prefix, name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return prefix + name
}
