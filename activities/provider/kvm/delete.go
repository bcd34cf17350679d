package kvm

import (
	"context"
	"regexp"

	"github.com/digitalocean/go-libvirt"

	"example.com/fairlead/activities/provider"
)

// instanceVolume matches the names of an instance's two volumes, DOMAIN-N.qcow2 (the disk) and DOMAIN-N-seed.iso
// (the cloud-init seed). It captures DOMAIN.
var instanceVolume = regexp.MustCompile(`^(.+)-\d+(?:\.qcow2|-seed\.iso)$`)

// Delete removes the domain, its NVRAM and its volumes.
func (b *backend) Delete(ctx context.Context, id provider.ID) error {
	h, err := b.host(id)
	if err != nil {
		return err
	}
	return h.wrap(h.do(ctx, func(s *session) error {
		return s.retry(func() error { return b.delete(s, id.Name) })
	}))
}

// DeleteRetaining retains nothing. It exists so that the backend implements provider.Retainer, which makes the
// workflow call Delete even if the domain is already gone. Otherwise the volumes of such a domain would leak.
func (b *backend) DeleteRetaining(ctx context.Context, id provider.ID) error {
	return b.Delete(ctx, id)
}

// Disown removes the ownership metadata and leaves the domain running.
func (b *backend) Disown(ctx context.Context, id provider.ID) error {
	h, err := b.host(id)
	if err != nil {
		return err
	}
	return h.wrap(h.do(ctx, func(s *session) error {
		d, err := s.lookup(id.Name)
		if err != nil || !b.owns(d) {
			return ignore(err, libvirt.ErrNoDomain)
		}
		scope := libvirt.DomainAffectConfig
		if d.active() {
			scope |= libvirt.DomainAffectLive
		}
		return s.DomainSetMetadata(d.Domain, int32(libvirt.DomainMetadataElement), nil, nil, libvirt.OptString{metadataNamespace}, scope)
	}))
}

func (b *backend) delete(s *session, name string) error {
	d, err := s.lookup(name)
	if code(err) == libvirt.ErrNoDomain { // A domain that was undefined by hand leaves its volumes behind.
		return s.deleteVolumes(s.host.Pool, name)
	}
	if err != nil || !b.owns(d) {
		return err
	}
	const everything = libvirt.DomainUndefineNvram | libvirt.DomainUndefineManagedSave | libvirt.DomainUndefineSnapshotsMetadata
	return s.steps(
		func() error { return ignore(d.explainLock(s.DomainDestroy(d.Domain)), libvirt.ErrOperationInvalid) }, // The ignored error means that the domain is already stopped.
		func() error { return s.deleteVolumes(d.Pool, name) },
		func() error { return s.DomainUndefineFlags(d.Domain, everything) },
	)
}

func (s *session) deleteVolumes(poolName, domainName string) error {
	pool, err := s.StoragePoolLookupByName(poolName)
	if err != nil {
		return ignore(err, libvirt.ErrNoStoragePool)
	}
	s.rescan(pool)
	volumes, _, err := s.StoragePoolListAllVolumes(pool, 1, 0)
	if err != nil {
		return err
	}
	var deletions []func() error
	for _, volume := range volumes {
		if match := instanceVolume.FindStringSubmatch(volume.Name); match != nil && match[1] == domainName {
			deletions = append(deletions, func() error { return ignore(s.StorageVolDelete(volume, 0), libvirt.ErrNoStorageVol) })
		}
	}
	return s.steps(deletions...)
}
