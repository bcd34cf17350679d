// Package providertype describes each type of provider, so that the prober, the instance hash and the pools need
// not name any. The descriptions are here and not in the providers' packages because provider.Hash needs all of
// them, whichever providers a program imports.
package providertype

import (
	"strings"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// Description holds what code outside a provider must know about its type.
type Description struct {
	// Name is the type in the providers file, and the JSON name of its block in the spec.
	Name string
	// VM is set if the instances are virtual machines, which use spec.cloudInit and get a startup grace period.
	VM bool
	// BillingPeriod is set if the cloud bills each started period of an instance's life in full.
	BillingPeriod time.Duration
	// IDPrefix starts status.providerID. It is required with BillingPeriod, because the API has no providers file.
	IDPrefix string
	// Block is the type's block in the spec of a Proxy and in the template of a pool, or nil.
	Block Block
}

// All describes every type. The hash lists the blocks in this order, so add new types at the end.
var All = []Description{
	{Name: "process"},
	{Name: "kubernetes", Block: block[crawl.KubernetesSettings]{
		hashKey: "Kubernetes", hashedIfUnset: true,
		inSpec:     func(s *crawl.ProxySpec) **crawl.KubernetesSettings { return &s.Kubernetes },
		inTemplate: func(t *crawl.ProxyTemplateSpec) *crawl.KubernetesSettings { return t.Kubernetes },
		clearPlace: func(*crawl.KubernetesSettings) {},
	}},
	{Name: "gcp", VM: true, Block: block[crawl.GCPSettings]{
		hashKey: "GCP", hashedIfUnset: true,
		inSpec:     func(s *crawl.ProxySpec) **crawl.GCPSettings { return &s.GCP },
		inTemplate: func(t *crawl.ProxyTemplateSpec) *crawl.GCPSettings { return t.GCP },
		clearPlace: func(b *crawl.GCPSettings) { b.Zone, b.Zones = "", nil },
	}},
	{Name: "kvm", VM: true, Block: block[crawl.KVMSettings]{
		hashKey: "KVM", hashedIfUnset: true,
		inSpec:     func(s *crawl.ProxySpec) **crawl.KVMSettings { return &s.KVM },
		inTemplate: func(t *crawl.ProxyTemplateSpec) *crawl.KVMSettings { return t.KVM },
		clearPlace: func(b *crawl.KVMSettings) { b.Host = "" },
	}},
	{Name: "ec2", VM: true, Block: block[crawl.EC2Settings]{
		hashKey:    "EC2",
		inSpec:     func(s *crawl.ProxySpec) **crawl.EC2Settings { return &s.EC2 },
		inTemplate: func(t *crawl.ProxyTemplateSpec) *crawl.EC2Settings { return t.EC2 },
		clearPlace: func(b *crawl.EC2Settings) { b.Zones = nil },
	}},
	{Name: "hetzner", VM: true, BillingPeriod: time.Hour, IDPrefix: "hcloud://", Block: block[crawl.HetznerSettings]{
		hashKey:    "Hetzner",
		inSpec:     func(s *crawl.ProxySpec) **crawl.HetznerSettings { return &s.Hetzner },
		inTemplate: func(t *crawl.ProxyTemplateSpec) *crawl.HetznerSettings { return t.Hetzner },
		clearPlace: func(b *crawl.HetznerSettings) { b.Locations = nil },
	}},
}

// Named returns the description of a type, or the zero value if the type is unknown.
func Named(name string) Description {
	for _, d := range All {
		if d.Name == name {
			return d
		}
	}
	return Description{}
}

// BillingPeriodOf returns the BillingPeriod of the instance with the given status.providerID.
func BillingPeriodOf(providerID string) time.Duration {
	for _, d := range All {
		if d.IDPrefix != "" && strings.HasPrefix(providerID, d.IDPrefix) {
			return d.BillingPeriod
		}
	}
	return 0
}

// Blocks yields the name and the block of each type that has one.
func Blocks(yield func(string, Block) bool) {
	for _, d := range All {
		if d.Block != nil && !yield(d.Name, d.Block) {
			return
		}
	}
}

// UsedFields lists the provider-specific fields of the spec that a type uses, for provider.FieldUser.
func UsedFields[Field ~string](name string) []Field {
	var fields []Field
	d := Named(name)
	if d.VM {
		fields = append(fields, "cloudInit")
	}
	if d.Block != nil {
		fields = append(fields, Field(name))
	}
	return fields
}
