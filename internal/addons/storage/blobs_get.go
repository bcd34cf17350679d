package storage

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// digestLen is the length of a SHA-256 hash in base32.
const digestLen = 52

// Get returns the set (a stored render, plan or inventory) with digest d. It fails with ErrNotFound if the set is
// missing, and with ErrDamaged if the set is incomplete or fails verification.
//
// It also returns ErrNotFound if the set belongs to another add-on or is of another kind. Digests come from an
// Addon's status, which users can edit, so a digest alone must not give access to a set.
func (s *Blobs) Get(ctx context.Context, addon string, kind Kind, d Digest) ([]byte, error) {
	if !d.valid() {
		return nil, fmt.Errorf("read set %q: %w: invalid digest", d, ErrNotFound)
	}
	cached, _ := s.recent.Get(d)
	if own, ok := cached.(*storedSet); ok && own.addon == addon && own.kind == kind {
		packed, err := s.unseal(ctx, d, own.packed)
		if err != nil {
			return nil, err
		}

		return s.decompress(packed)
	}
	return s.get(ctx, addon, kind, d)
}

// get bypasses the cache.
func (s *Blobs) get(ctx context.Context, addon string, kind Kind, d Digest) ([]byte, error) {
	first, n, err := s.firstChunk(ctx, d)
	if err != nil {
		return nil, err
	}
	packed, err := s.readChunks(ctx, d, first, n)
	if err != nil {
		return nil, err
	}
	where := fmt.Sprintf("Secret %s/%s", s.Namespace, first.Name)
	if n > 1 {
		where = fmt.Sprintf("one of the Secrets %s/%s to %d", s.Namespace, first.Name, n-1)
	}

	plain, err := s.decompress(packed)
	if err != nil {
		return nil, s.damaged(d, fmt.Sprintf("%s was altered: %v", where, err))
	}
	owner, storedKind := first.Labels[labelAddon], Kind(first.Labels[labelKind])
	switch intact, err := s.verify(ctx, d, owner, storedKind, plain); {
	case err != nil:
		return nil, fmt.Errorf("read Secret %s/%s: %w", s.Namespace, KeySecret, err)
	case !intact:
		return nil, s.damaged(d, fmt.Sprintf("%s was altered, or the key in Secret %s changed", where, KeySecret))
	case owner != addon || storedKind != kind:
		return nil, fmt.Errorf("read %s: %w: it has the %s of add-on %s, not the %s of %s", where, ErrNotFound, storedKind, owner, kind, addon)
	}
	return plain, nil
}

// firstChunk reads chunk 0 and returns it with the number of chunks.
func (s *Blobs) firstChunk(ctx context.Context, d Digest) (chunk *corev1.Secret, n int, err error) {
	chunk, err = s.read(ctx, d, 0)
	if apierrors.IsNotFound(err) {
		return nil, 0, fmt.Errorf("read Secret %s/%s: %w: it was never stored, or was evicted", s.Namespace, chunkName(d, 0), ErrNotFound)
	}
	if err != nil {
		return nil, 0, err
	}
	n, err = strconv.Atoi(chunk.Labels[labelChunks])
	if err != nil || n < 1 || n > maxChunks {
		return nil, 0, s.damaged(d, fmt.Sprintf("the label %s of Secret %s/%s is %q", labelChunks, s.Namespace, chunk.Name, chunk.Labels[labelChunks]))
	}
	return chunk, n, nil
}

func (s *Blobs) readChunks(ctx context.Context, d Digest, first *corev1.Secret, n int) ([]byte, error) {
	packed := first.Data[dataField]
	for i := 1; i < n; i++ {
		next, err := s.read(ctx, d, i)
		if apierrors.IsNotFound(err) {
			return nil, s.damaged(d, fmt.Sprintf("Secret %s/%s is missing", s.Namespace, chunkName(d, i)))
		}
		if err != nil {
			return nil, err
		}
		packed = append(packed, next.Data[dataField]...)
	}
	return s.unseal(ctx, d, packed)
}

func (s *Blobs) read(ctx context.Context, d Digest, i int) (*corev1.Secret, error) {
	var chunk corev1.Secret
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: chunkName(d, i)}, &chunk); err != nil {
		return nil, fmt.Errorf("read Secret %s/%s: %w", s.Namespace, chunkName(d, i), err)
	}
	return &chunk, nil
}

// damaged builds an ErrDamaged. The message suggests restoring the set and never deleting it. The set may be
// intact and fail verification only because the key in KeySecret changed. It may also be the only copy of an
// inventory.
func (s *Blobs) damaged(d Digest, why string) error {
	return fmt.Errorf("%w: %s: restore it (kubectl get secret -n %s -l %s=%s)", ErrDamaged, why, s.Namespace, labelDigest, d)
}

// valid checks the format of d, so that an edited digest cannot name other Secrets.
func (d Digest) valid() bool {
	return len(d) == digestLen && strings.Trim(string(d), "0123456789abcdefghijklmnopqrstuv") == ""
}
