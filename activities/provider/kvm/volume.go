package kvm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/digitalocean/go-libvirt"
	"github.com/kdomanski/iso9660"
	"libvirt.org/go/libvirtxml"
)

// ensureOverlay creates the copy-on-write root disk, never smaller than its base.
func (s *session) ensureOverlay(pool libvirt.StoragePool, name string, base baseImage, size uint64) error {
	def := volumeDefinition(name, "qcow2", max(size, base.capacity))
	def.BackingStore = &libvirtxml.StorageVolumeBackingStore{Path: base.path, Format: &libvirtxml.StorageVolumeTargetFormat{Type: "qcow2"}}
	volume, err := s.ensureVolume(pool, def)
	if err != nil {
		return err
	}
	if _, capacity, _, err := s.StorageVolGetInfo(volume); err != nil || capacity > 0 {
		return err
	}
	// A capacity of 0 means that a host crash left the file without a qcow2 header. Recreate the volume.
	if err := s.StorageVolDelete(volume, 0); err != nil {
		return err
	}
	_, err = s.ensureVolume(pool, def)
	return err
}

// writeSeed uploads the seed image, the ISO from which cloud-init's NoCloud data source reads its configuration.
// It overwrites an existing image, which an interrupted upload may have left truncated.
func (s *session) writeSeed(pool libvirt.StoragePool, d domain, userData []byte) error {
	seed, err := seedImage(d, userData)
	if err != nil {
		return fmt.Errorf("build the cloud-init seed: %w", err)
	}
	return s.upload(pool, d.seedName(), bytes.NewReader(seed), uint64(len(seed)))
}

func seedImage(d domain, userData []byte) ([]byte, error) {
	writer, err := iso9660.NewWriter()
	if err != nil {
		return nil, err
	}
	var iso bytes.Buffer
	err = errors.Join(
		writer.AddFile(strings.NewReader("instance-id: "+d.instanceID()+"\nlocal-hostname: "+d.Name+"\n"), "meta-data"),
		writer.AddFile(bytes.NewReader(userData), "user-data"),
		writer.WriteTo(&iso, "cidata"),
		writer.Cleanup(),
	)
	return iso.Bytes(), err
}

// upload creates a volume if necessary and overwrites it in place, so that two
// workers that upload the same content do not disturb each other.
func (s *session) upload(pool libvirt.StoragePool, name string, content io.Reader, size uint64) error {
	volume, err := s.ensureVolume(pool, volumeDefinition(name, "raw", 0))
	if err != nil {
		return err
	}
	if err := s.steps(func() error { return s.StorageVolUpload(volume, content, 0, size, 0) }); err != nil {
		return fmt.Errorf("upload %s: %w", name, err)
	}
	// libvirt reports success even if only part of the content arrived, so check the file's size.
	_, _, written, err := s.StorageVolGetInfoFlags(volume, uint32(libvirt.StorageVolGetPhysical))
	if err == nil && written < size {
		return fmt.Errorf("upload %s: only %d of %d bytes arrived", name, written, size)
	}
	return err
}

func (s *session) ensureVolume(pool libvirt.StoragePool, def libvirtxml.StorageVolume) (libvirt.StorageVol, error) {
	volume, err := s.StorageVolLookupByName(pool, def.Name)
	if code(err) != libvirt.ErrNoStorageVol {
		return volume, err
	}
	text, err := def.Marshal()
	if err == nil {
		volume, err = s.StorageVolCreateXML(pool, text, 0)
	}
	if err != nil {
		s.rescan(pool) // The file may exist without libvirt knowing it. After a rescan, the next attempt finds it.
		return volume, fmt.Errorf("create volume %s: %w", def.Name, err)
	}
	return volume, nil
}

// rescan makes libvirt notice files that were created while libvirt was restarting. Errors are ignored, because
// libvirt refuses to rescan a pool while any of its volumes is being created.
func (s *session) rescan(pool libvirt.StoragePool) { _ = s.StoragePoolRefresh(pool, 0) }

func volumeDefinition(name, format string, capacity uint64) libvirtxml.StorageVolume {
	return libvirtxml.StorageVolume{
		Name:       name,
		Capacity:   &libvirtxml.StorageVolumeSize{Unit: "bytes", Value: capacity},
		Allocation: &libvirtxml.StorageVolumeSize{Unit: "bytes"},
		Target:     &libvirtxml.StorageVolumeTarget{Format: &libvirtxml.StorageVolumeTargetFormat{Type: format}},
	}
}
