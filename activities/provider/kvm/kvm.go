package kvm

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
)

// Type is the type of this provider in the providers file.
const Type = "kvm"

type backend struct {
	name      string
	clusterID string
	hosts     []*host
	images    []image
	access    squid.Access
}

// Builder builds providers of this type for a cluster. Building reads no key and
// contacts no host.
func Builder(clusterID string) provider.Builder {
	return func(name string, block json.RawMessage) (provider.Provider, error) {
		var s settings
		if err := provider.DecodeSettings(block, &s); err != nil {
			return nil, fmt.Errorf("settings %q: %w", Type, err)
		}
		if err := s.complete(); err != nil {
			return nil, fmt.Errorf("kvm.%w", err)
		}
		b := &backend{name: name, clusterID: clusterID, images: s.Images, access: s.access()}
		for _, h := range s.Hosts {
			b.hosts = append(b.hosts, newHost(h))
		}
		return b, nil
	}
}

// Places returns the SSH addresses of the eligible hosts. It returns addresses instead of names because a name in
// kvm.hosts can be pointed at another machine. Existing domains would then be looked up on the new machine, and
// would appear to be deleted.
//
// Hosts that were last seen healthy come first, and among those the ones with the fewest domains. Ties are broken
// at random. The Proxies of a new pool all choose a host before any of their domains exists, so they would
// otherwise all choose the same one.
func (b *backend) Places(_ context.Context, _ string, spec *crawl.ProxySpec) ([]string, error) {
	if _, err := b.image(spec); err != nil {
		return nil, err
	}
	hosts := slices.Clone(b.hosts)
	rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] }) // #nosec G404 -- load balancing
	slices.SortStableFunc(hosts, func(x, y *host) int { return cmp.Compare(x.rank(), y.rank()) })
	wanted := kvmSpec(spec).Host
	var places []string
	for _, h := range hosts {
		if wanted == "" || wanted == h.Name {
			places = append(places, h.Address)
		}
	}
	if len(places) == 0 {
		return nil, fmt.Errorf("spec.kvm.host: %q is not in the provider's kvm.hosts: %w", wanted, provider.ErrPermanent)
	}
	return places, nil
}

var _ interface {
	provider.FieldUser
	squid.Runner
} = (*backend)(nil)

func (*backend) UsedFields() []provider.Field { return providertype.UsedFields[provider.Field](Type) }

func (b *backend) Access() squid.Access { return b.access }

func (b *backend) host(id provider.ID) (*host, error) {
	if len(validation.IsDNS1123Label(id.Name)) > 0 {
		return nil, fmt.Errorf("invalid domain name %q: %w", id.Name, provider.ErrPermanent)
	}
	for _, h := range b.hosts {
		if h.Address == id.Place {
			return h, nil
		}
	}
	return nil, fmt.Errorf("domain %s is on host %s, which is not in kvm.hosts; add the host again: %w", id.Name, id.Place, provider.ErrPermanent)
}

func (b *backend) image(spec *crawl.ProxySpec) (image, error) {
	wanted := kvmSpec(spec).Image
	for _, img := range b.images {
		if wanted == "" || wanted == img.Name {
			return img, nil
		}
	}
	return image{}, fmt.Errorf("spec.kvm.image: %q is not in the provider's kvm.images: %w", wanted, provider.ErrPermanent)
}

func kvmSpec(spec *crawl.ProxySpec) crawl.KVMSettings {
	return ptr.Deref(spec.KVM, crawl.KVMSettings{})
}
