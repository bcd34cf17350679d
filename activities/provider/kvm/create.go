package kvm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
)

// Create defines and starts the domain, continuing where an earlier call stopped.
func (b *backend) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	h, err := b.host(req.ID)
	if err != nil {
		return provider.Instance{}, err
	}
	create := func(s *session) (inst provider.Instance, err error) {
		err = s.retry(func() error {
			inst, err = b.create(s, req)
			return err
		})
		return inst, err
	}
	inst, err := call(ctx, h, create)
	if errors.Is(err, errNoBase) { // The image or storage pool has changed since Prepare uploaded the base image.
		if err := b.Prepare(ctx, req); err != nil {
			return provider.Instance{}, err
		}
		inst, err = call(ctx, h, create)
	}
	return inst, h.wrap(err)
}

func (b *backend) create(s *session, req provider.Request) (provider.Instance, error) {
	d, err := s.lookup(req.Name)
	switch {
	case code(err) == libvirt.ErrNoDomain:
		return b.boot(s, req, domain{})
	case err != nil:
		return provider.Instance{}, err
	case !b.owns(d) || d.UID != req.Owner.UID:
		return provider.Instance{}, fmt.Errorf("domain %s exists and does not belong to this Proxy; rename or remove it: %w", req.Name, provider.ErrPermanent)
	}
	inst, err := s.observe(d)
	if err != nil || inst.State != provider.Halted {
		return inst, err
	}
	if !d.active() {
		return b.boot(s, req, d)
	}
	// A domain that is Halted but has a QEMU process is paused because it has not finished starting. If libvirtd
	// died during the start, the domain stays paused until it is resumed. If the start is merely slow,
	// DomainResume waits for it and then fails, and the caller's retry finds the domain running.
	if err := s.DomainResume(d.Domain); err != nil {
		return provider.Instance{}, d.explainLock(err)
	}
	return s.observe(d)
}

// boot starts d, or defines and starts a new domain if d is zero.
func (b *backend) boot(s *session, req provider.Request, d domain) (provider.Instance, error) {
	img, err := b.image(&req.Spec)
	if err != nil {
		return provider.Instance{}, err
	}
	base, err := s.findBase(img)
	if err != nil {
		return provider.Instance{}, err
	}
	spec := kvmSpec(&req.Spec)
	private, err := s.isPrivate(cmp.Or(spec.Network, s.host.Network))
	if err != nil {
		return provider.Instance{}, err
	}
	userData, err := squid.UserData(req, b.access, !private)
	if err != nil {
		return provider.Instance{}, err
	}
	if d.Name == "" {
		if d, err = b.define(s, req, path.Dir(base.path)); err != nil {
			return provider.Instance{}, err
		}
	}
	pool, err := s.StoragePoolLookupByName(d.Pool)
	if err != nil {
		return provider.Instance{}, err
	}
	diskBytes := uint64(cmp.Or(spec.DiskGiB, defaultDiskGiB)) << 30 // #nosec G115 -- the CRD rejects negative values
	err = s.steps(
		func() error { return s.ensureOverlay(pool, d.diskName(), base, diskBytes) },
		func() error { return s.writeSeed(pool, d, userData) },
		func() error { return s.DomainCreate(d.Domain) },
	)
	if err != nil {
		return provider.Instance{}, err
	}
	return s.observe(d)
}

// isPrivate reports whether a network is known to assign only private addresses. It returns false for a bridged
// network, because libvirt does not know its addresses.
func (s *session) isPrivate(name string) (bool, error) {
	handle, err := s.NetworkLookupByName(name)
	if err != nil {
		return false, err
	}
	text, err := s.NetworkGetXMLDesc(handle, 0)
	if err != nil {
		return false, err
	}
	var network libvirtxml.Network
	if err := network.Unmarshal(text); err != nil {
		return false, fmt.Errorf("parse network %s: %w", name, err)
	}
	return len(network.IPs) > 0 && !slices.ContainsFunc(network.IPs, func(ip libvirtxml.NetworkIP) bool {
		addr, _ := netip.ParseAddr(ip.Address)
		return !addr.IsPrivate()
	}), nil
}

func (b *backend) define(s *session, req provider.Request, poolDir string) (domain, error) {
	h := s.host
	d := domain{libvirt.Domain{Name: req.Name}, metadata{
		ClusterID: b.clusterID, Provider: b.name, Namespace: req.Owner.Namespace, Proxy: req.Owner.Name, UID: req.Owner.UID,
		Incarnation: req.Incarnation, Hash: req.Hash, Port: req.Spec.ListenPort(), Pool: h.Pool, Created: time.Now().UTC().Truncate(time.Second),
	}}
	definition, err := d.definition(h, kvmSpec(&req.Spec), poolDir)
	if err != nil {
		return d, fmt.Errorf("render domain %s: %w", d.Name, err)
	}
	if err := h.defining.Acquire(s.ctx, 1); err != nil {
		return d, err
	}
	defer h.defining.Release(1)
	others, err := s.proxyDomains()
	if err != nil {
		return d, err
	}
	others = slices.DeleteFunc(others, func(other libvirt.Domain) bool { return other.Name == d.Name })
	if h.Capacity > 0 && len(others) >= h.Capacity {
		return d, fmt.Errorf("the host is at its capacity of %d: %w", h.Capacity, provider.ErrQuotaExceeded)
	}
	if err := provider.Overdue(s.ctx); err != nil {
		return d, err
	}
	// The definition has no UUID, so libvirt rejects it if the name is taken.
	if d.Domain, err = s.DomainDefineXML(definition); err == nil {
		h.domains.Add(1)
	}
	return d, err
}
