package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/kube"
)

// maxTries bounds the attempts to write one chunk when other writers interfere.
const maxTries = 8

// Put stores a set (an add-on's render, plan or inventory) and returns its digest. The set is split into chunks,
// one per Secret. Equal sets of the same add-on and kind have equal digests and are stored once. If Put fails or
// is interrupted, a partly written set is not readable, and Evict removes its chunks.
func (s *Blobs) Put(ctx context.Context, addon string, kind Kind, data []byte) (Digest, error) {
	packed, err := s.compress(data)
	if err == nil {
		packed, err = s.seal(data, packed)
	}

	whole := &storedSet{addon: addon, kind: kind, digest: s.Digest(addon, kind, data), packed: packed, chunkBytes: s.sizes.chunk}
	if err == nil {
		err = s.put(ctx, whole)
	}
	if err != nil {
		return "", fmt.Errorf("store the %s of add-on %s: %w", kind, addon, err)
	}
	if s.CacheFor > 0 && whole.chunks() == 1 {
		s.recent.Set(whole.digest, whole, s.CacheFor)
	}
	return whole.digest, nil
}

func (s *Blobs) put(ctx context.Context, whole *storedSet) error {
	if whole.chunks() > maxChunks {
		return fmt.Errorf("%w: %d KiB compressed, but the limit is %d KiB", ErrTooLarge, (len(whole.packed)+1023)>>10, maxChunks*s.sizes.chunk>>10)
	}
	// Fast path: most sets are small and not stored yet, so a single Create is enough.
	if whole.chunks() == 1 {
		if err := s.create(ctx, whole.chunk(s.Namespace, 0, s.Clock.Now())); err == nil {
			return nil
		}
	}
	if stored, err := s.reuse(ctx, whole.addon, whole.kind, whole.digest); stored || err != nil {
		return err
	}
	// Chunk 0 is written last and deleted first, so its presence means the set is complete.
	for i := whole.chunks() - 1; i >= 0; i-- {
		if err := s.ensureChunk(ctx, whole.chunk(s.Namespace, i, s.Clock.Now())); err != nil {
			return err
		}
	}
	return nil
}

// reuse reports whether the set is already stored and intact. If so, it marks the set as recently used.
func (s *Blobs) reuse(ctx context.Context, addon string, kind Kind, d Digest) (stored bool, err error) {
	_, err = s.get(ctx, addon, kind, d)
	if err == nil {
		err = s.touch(ctx, chunkName(d, 0))
	}
	switch {
	case errors.Is(err, ErrNotFound), errors.Is(err, ErrDamaged), apierrors.IsNotFound(err):
		return false, nil
	}
	return err == nil, err
}

// ensureChunk stores a chunk. It tolerates leftovers of an interrupted Put, and a concurrent Put or Evict in another
// process.
func (s *Blobs) ensureChunk(ctx context.Context, chunk *corev1.Secret) error {
	var err error
	for range maxTries {
		err = s.create(ctx, chunk.DeepCopy())
		if apierrors.IsAlreadyExists(err) {
			err = s.reuseOrDelete(ctx, chunk)
		}
		if !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("write Secret %s/%s: %w", chunk.Namespace, chunk.Name, err)
	}
	return nil
}

func (s *Blobs) create(ctx context.Context, chunk *corev1.Secret) error {
	defer s.recordWrite(chunk)
	return s.Client.Create(ctx, chunk, kube.FieldOwner)
}

func (s *Blobs) recordWrite(chunk client.Object) {
	if version := chunk.GetResourceVersion(); version != "" {
		s.lastWrite.Store(&version)
	}
}

// reuseOrDelete reuses the existing chunk if it is identical, and otherwise deletes it. It returns NotFound if the
// chunk must be created again.
func (s *Blobs) reuseOrDelete(ctx context.Context, chunk *corev1.Secret) error {
	var existing corev1.Secret
	if err := s.Client.Get(ctx, client.ObjectKeyFromObject(chunk), &existing); err != nil {
		return err
	}
	if bytes.Equal(existing.Data[dataField], chunk.Data[dataField]) && maps.Equal(existing.Labels, chunk.Labels) {
		return s.touch(ctx, chunk.Name)
	}
	if err := s.remove(ctx, &existing.ObjectMeta, ifUnchanged(&existing.ObjectMeta)); err != nil {
		return err
	}
	return apierrors.NewNotFound(corev1.Resource("secrets"), chunk.Name)
}

// touch records the current time as the chunk's last use. Evict does not delete a recently used set.
func (s *Blobs) touch(ctx context.Context, name string) error {
	o := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}}
	o.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, annotationUsed, s.Clock.Now().UTC().Format(time.RFC3339Nano))
	defer s.recordWrite(o)
	return s.Client.Patch(ctx, o, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}

// remove deletes a chunk.
func (s *Blobs) remove(ctx context.Context, chunk *metav1.ObjectMeta, conditions ...client.DeleteOption) error {
	s.recent.Delete(Digest(chunk.Labels[labelDigest]))
	o := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: chunk.Namespace, Name: chunk.Name}}
	return s.Client.Delete(ctx, o, conditions...)
}

// ifUnchanged returns preconditions that make a deletion fail if the chunk was updated or recreated since it
// was read.
func ifUnchanged(chunk *metav1.ObjectMeta) client.Preconditions {
	return client.Preconditions{UID: &chunk.UID, ResourceVersion: &chunk.ResourceVersion}
}
