package kvm

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/digitalocean/go-libvirt"

	"example.com/fairlead/activities/provider"
)

// listTimeout limits List, so that one hung host does not use up all the time of the periodic sweep that calls it.
const listTimeout = 20 * time.Second

// Get returns ErrNotFound for a domain that this cluster does not own.
func (b *backend) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	h, err := b.host(id)
	if err != nil {
		return provider.Instance{}, err
	}
	notFound := fmt.Errorf("domain %s: %w", id.Name, provider.ErrNotFound)
	inst, err := call(ctx, h, func(s *session) (provider.Instance, error) {
		d, err := s.lookup(id.Name)
		if err != nil {
			return provider.Instance{}, err
		}
		if !b.owns(d) {
			return provider.Instance{}, notFound
		}
		return s.observe(d)
	})
	if code(err) == libvirt.ErrNoDomain {
		err = notFound
	}
	return inst, h.wrap(err)
}

// List queries all hosts concurrently. An unreachable host or an unreadable domain
// makes the listing incomplete.
func (b *backend) List(ctx context.Context) (provider.Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listing := provider.Listing{Incomplete: map[string]string{}}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, h := range b.hosts {
		wg.Go(func() {
			instances, err := call(ctx, h, b.listHost)
			mu.Lock()
			defer mu.Unlock()
			listing.Instances = append(listing.Instances, instances...)
			if err != nil {
				listing.Incomplete[h.Address] = err.Error()
			}
		})
	}
	wg.Wait()
	return listing, nil
}

// listHost returns the readable domains, and the last error if any were unreadable.
func (b *backend) listHost(s *session) (instances []provider.Instance, lastErr error) {
	handles, lastErr := s.proxyDomains()
	for _, handle := range handles {
		d, err := s.describe(handle)
		if err == nil && b.owns(d) && d.Provider == b.name {
			var inst provider.Instance
			if inst, err = s.observe(d); err == nil {
				instances = append(instances, inst)
			}
		}
		if ignore(err, libvirt.ErrNoDomain) != nil {
			lastErr = err
		}
	}
	return instances, lastErr
}

// owns reports whether d is an instance of this cluster. It checks the name as well as the metadata, because
// cloning a domain copies its metadata.
func (b *backend) owns(d domain) bool {
	return d.ClusterID == b.clusterID && d.Name == provider.InstanceName(d.UID)
}

// proxyDomains lists the host's domains that have the name prefix of Fairlead's instances, including the domains
// of other clusters.
func (s *session) proxyDomains() ([]libvirt.Domain, error) {
	all, _, err := s.ConnectListAllDomains(1, 0)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(d libvirt.Domain) bool { return !strings.HasPrefix(d.Name, provider.NamePrefix) })
	s.host.domains.Store(int64(len(all)))
	return all, nil
}

func (s *session) observe(d domain) (provider.Instance, error) {
	state, why, err := s.DomainGetState(d.Domain, 0)
	if err != nil {
		return provider.Instance{}, err
	}
	inst := provider.Instance{
		ID:          provider.ID{Place: s.host.Address, Name: d.Name},
		ProviderID:  "hosts/" + s.host.Name + "/domains/" + d.Name,
		Owner:       provider.Owner{Namespace: d.Namespace, Name: d.Proxy, UID: d.UID, ClusterID: d.ClusterID},
		Incarnation: d.Incarnation, Hash: d.Hash, CreatedAt: d.Created,
	}
	if inst.State, inst.Message = instanceState(libvirt.DomainState(state), why); inst.State != provider.Running {
		return inst, nil
	}
	if inst.Host, err = s.address(d); inst.Host == "" {
		inst.State, inst.Message = provider.Provisioning, "waiting for the guest to get an IPv4 address"
		return inst, err
	}
	inst.Port = d.Port
	return inst, nil
}

func instanceState(state libvirt.DomainState, why int32) (provider.State, string) {
	switch state {
	case libvirt.DomainRunning, libvirt.DomainBlocked:
		return provider.Running, ""
	case libvirt.DomainNostate:
		return provider.Provisioning, "libvirt cannot determine the state of the domain"
	case libvirt.DomainPaused:
		if libvirt.DomainPausedReason(why) == libvirt.DomainPausedStartingUp {
			return provider.Halted, "the domain has not finished starting"
		}
		return provider.Unknown, "the domain is paused; check that the storage pool has free space"
	case libvirt.DomainShutoff:
		// These reasons mean that the domain only needs to be started. In particular, libvirt reports
		// DomainShutoffUnknown for a domain that has never run, and for one whose host has rebooted.
		switch libvirt.DomainShutoffReason(why) {
		case libvirt.DomainShutoffUnknown, libvirt.DomainShutoffSaved, libvirt.DomainShutoffFailed, libvirt.DomainShutoffDaemon:
			return provider.Halted, "the domain is defined but has not been started"
		}
	}
	return provider.Stopped, "the domain was shut down or has crashed"
}

// address returns the guest's IPv4 address, or "" if it is not known yet. It tries three sources in turn: the DHCP
// leases, the ARP table and the guest agent.
func (s *session) address(d domain) (string, error) {
	for _, source := range []uint32{
		uint32(libvirt.DomainInterfaceAddressesSrcLease), uint32(libvirt.DomainInterfaceAddressesSrcArp), uint32(libvirt.DomainInterfaceAddressesSrcAgent),
	} {
		// An error from libvirt itself means that this source is unavailable, for example without a guest agent, so
		// try the next source. Return any other error, such as a lost connection. Those have no libvirt error code,
		// so code(err) is the zero value, ErrOk.
		interfaces, err := s.DomainInterfaceAddresses(d.Domain, source, 0)
		if err != nil && code(err) == libvirt.ErrOk {
			return "", err
		}
		for _, nic := range interfaces {
			for _, a := range slices.Backward(nic.Addrs) { // The newest DHCP lease is last.
				if ip, _ := netip.ParseAddr(a.Addr); ip.Is4() && ip.IsGlobalUnicast() && slices.Contains(nic.Hwaddr, d.mac()) {
					return a.Addr, nil
				}
			}
		}
	}
	return "", nil
}
