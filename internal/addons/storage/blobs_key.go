package storage

import (
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/kube"
)

const (
	// KeySecret is the name of the Secret that holds the store's key. Losing the key invalidates all pending
	// approvals and all sets (the add-ons' stored renders, plans and inventories). A running worker therefore
	// recreates the Secret if it is deleted; see EnsureKey.
	KeySecret = "addon-sets-key" // #nosec G101 -- the name of a Secret

	keyField = "key"
	keyBytes = 32
)

// ensureKey returns the key in the Secret, and creates the Secret if it is missing. If several processes race,
// the first Create wins and all of them use that key.
func ensureKey(ctx context.Context, o BlobOptions) ([]byte, error) {
	name := client.ObjectKey{Namespace: o.Namespace, Name: KeySecret}
	var s corev1.Secret
	err := o.Client.Get(ctx, name, &s)
	if apierrors.IsNotFound(err) {
		if err := createKey(ctx, o); err != nil {
			return nil, err
		}
		err = o.Client.Get(ctx, name, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("read the key in Secret %s: %w", name, err)
	}
	if got := len(s.Data[keyField]); got != keyBytes {
		return nil, fmt.Errorf("the key %q of Secret %s has %d bytes, not %d: "+
			"restore the Secret, or delete it so that a running worker recreates it; deleting it while no worker is running loses all stored sets", keyField, name, got, keyBytes)
	}
	return s.Data[keyField], nil
}

func createKey(ctx context.Context, o BlobOptions) error {
	key := make([]byte, keyBytes)
	if _, err := io.ReadFull(o.Random, key); err != nil {
		return fmt.Errorf("generate the key of add-on sets: %w", err)
	}
	immutable := true
	s := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: KeySecret},
		Type:       secretType,
		Immutable:  &immutable,
		Data:       map[string][]byte{keyField: key},
	}
	if err := o.Client.Create(ctx, s, kube.FieldOwner); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("store the key of add-on sets in Secret %s/%s: %w", o.Namespace, KeySecret, err)
	}
	return nil
}

// EnsureKey recreates the key Secret from memory if it was deleted, so that no other process generates a new key.
//
// If the Secret holds a different key, such as one restored from a backup, EnsureKey returns an error. The error
// persists until the Secret is changed back or the store switches to the Secret's key; see verify.
func (s *Blobs) EnsureKey(ctx context.Context) error {
	o := s.BlobOptions
	key := s.keys.Load().root
	o.Random = bytes.NewReader(key)
	stored, err := ensureKey(ctx, o)
	if err == nil && !hmac.Equal(stored, key) {
		err = fmt.Errorf("the key in Secret %s/%s differs from the one in use: restore it if it was replaced by mistake", s.Namespace, KeySecret)
	}
	return err
}

// verify reports whether d is the digest of the given set. It computes the digest with the key in memory, and
// if that differs from d, with the key in the Secret. If only the second matches, the Secret was restored from a
// backup, so the store switches to the Secret's key.
func (s *Blobs) verify(ctx context.Context, d Digest, addon string, kind Kind, data []byte) (bool, error) {
	if hmac.Equal([]byte(s.Digest(addon, kind, data)), []byte(d)) {
		return true, nil
	}
	var secret corev1.Secret
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: KeySecret}, &secret); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	restored, err := derive(secret.Data[keyField])

	ok := err == nil && hmac.Equal([]byte(restored.digest(addon, kind, data)), []byte(d))
	if ok {
		s.keys.Store(restored)
	}
	return ok, nil
}

// keys holds the key from the Secret (root), and the keys derived from it for Digest (set) and Hash (value).
type keys struct{ root, set, value []byte }

func derive(key []byte) (*keys, error) {
	set, err := hkdf.Expand(sha256.New, key, "fairlead add-on set v1", keyBytes)
	if err != nil {
		return nil, fmt.Errorf("derive the key of sets: %w", err)
	}
	value, err := hkdf.Expand(sha256.New, key, "fairlead secret value v1", keyBytes)
	if err != nil {
		return nil, fmt.Errorf("derive the key of values: %w", err)
	}
	return &keys{root: key, set: set, value: value}, nil
}

func (k *keys) digest(addon string, kind Kind, data []byte) Digest {
	return Digest(mac(k.set, []byte(addon), []byte(kind), data))
}

// Hash returns a keyed hash of b, which allows comparing secret values without revealing them.
func (s *Blobs) Hash(b []byte) string { return mac(s.keys.Load().value, b) }

// Digest returns the digest that Put would return, without storing the set. The digest covers the add-on's name
// and the kind of set as well as the data, so that one set cannot be substituted for another.
func (s *Blobs) Digest(addon string, kind Kind, data []byte) Digest {
	return s.keys.Load().digest(addon, kind, data)
}

// mac returns the HMAC of parts, encoded to be valid in an object name and a label value.
func mac(key []byte, parts ...[]byte) string {
	h := hmac.New(sha256.New, key)
	for _, part := range parts {
		// The length prefix makes the boundaries between parts unambiguous.
		_ = binary.Write(h, binary.BigEndian, uint64(len(part))) // writing to a hash never fails
		_, _ = h.Write(part)
	}
	return strings.ToLower(base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(h.Sum(nil)))
}
