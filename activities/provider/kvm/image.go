package kvm

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/digitalocean/go-libvirt"

	"example.com/fairlead/activities/provider"
)

var errNoBase = errors.New("the base image is not in the storage pool")

// baseImage is an image that has been uploaded completely.
type baseImage struct {
	path     string
	capacity uint64
}

// Prepare uploads the base image to the host's pool, unless it is already there.
func (b *backend) Prepare(ctx context.Context, req provider.Request) error {
	h, err := b.host(req.ID)
	if err != nil {
		return err
	}
	img, err := b.image(&req.Spec)
	if err != nil {
		return err
	}
	return h.wrap(h.ensureBase(ctx, img))
}

func (img image) volumeName() string { return "fairlead-base-" + img.SHA256 + ".qcow2" }

// markerName returns the name of an empty volume that marks the upload as complete. libvirt cannot rename a
// volume, so the image is uploaded under its final name. Without the marker, a partial upload would look complete.
func (img image) markerName() string { return "fairlead-base-" + img.SHA256 + ".complete" }

func (h *host) ensureBase(ctx context.Context, img image) error {
	find := func(s *session) (baseImage, error) { return s.findBase(img) }
	if _, err := call(ctx, h, find); !errors.Is(err, errNoBase) {
		return err
	}
	provider.ReportProgress(ctx, "waiting to upload image "+img.Name)
	if err := h.uploading.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("wait for another image upload: %w", err)
	}
	defer h.uploading.Release(1)
	if _, err := call(ctx, h, find); !errors.Is(err, errNoBase) {
		return err
	}
	// Verify the image before uploading any of it. Another worker may finish uploading the same image and boot a
	// domain from the volume while this upload is still overwriting it. That is safe only if every byte written is
	// correct.
	file, err := img.open(ctx)
	if err != nil {
		return fmt.Errorf("image %s: %w", img.Name, err)
	}
	defer func() { _ = file.Close() }()
	size, err := img.verify(ctx, file)
	if err != nil {
		return fmt.Errorf("image %s: %w", img.Name, err)
	}
	return h.stream(ctx, func(s *session) error { return s.uploadBase(img, file, size) })
}

func (s *session) findBase(img image) (base baseImage, err error) {
	pool, err := s.StoragePoolLookupByName(s.host.Pool)
	if err != nil {
		return base, err
	}
	var volume libvirt.StorageVol
	if _, err = s.StorageVolLookupByName(pool, img.markerName()); err == nil {
		volume, err = s.StorageVolLookupByName(pool, img.volumeName())
	}
	if err == nil {
		_, base.capacity, _, err = s.StorageVolGetInfo(volume)
	}
	if err == nil {
		base.path, err = s.StorageVolGetPath(volume)
	}
	if code(err) == libvirt.ErrNoStorageVol {
		return base, errNoBase
	}
	return base, err
}

func (s *session) uploadBase(img image, file io.ReaderAt, size int64) error {
	pool, err := s.StoragePoolLookupByName(s.host.Pool)
	if err != nil {
		return err
	}
	s.rescan(pool)
	if _, err := s.findBase(img); !errors.Is(err, errNoBase) { // Another worker was faster.
		return err
	}
	marker := libvirt.StorageVol{Pool: pool.Name, Name: img.markerName()}
	content := &progressReader{ctx: s.ctx, reader: io.NewSectionReader(file, 0, size), action: "uploading image " + img.Name, total: size}
	return s.steps(
		// Delete any stale marker, which would make the unfinished upload look complete. A marker is left behind
		// if the image was deleted by hand.
		func() error { return ignore(s.StorageVolDelete(marker, 0), libvirt.ErrNoStorageVol) },
		func() error { return s.upload(pool, img.volumeName(), content, uint64(size)) }, // #nosec G115 -- a file size
		// The refresh makes libvirt read the virtual size from the qcow2 header.
		func() error { return s.retry(func() error { return s.StoragePoolRefresh(pool, 0) }) },
		func() error {
			_, err := s.ensureVolume(pool, volumeDefinition(marker.Name, "raw", 0))
			return err
		},
	)
}
