package storage

import (
	"context"
	"crypto/hmac"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// AdoptRestoredKey switches the store to a key that was restored from a backup. The key is used to compute the
// digest that identifies each set (an add-on's stored render, plan or inventory).
//
// A restore can replace the key in the Secret (KeySecret) after the store has loaded it. The store switches to the
// new key only if some set was stored with it, which shows that the key came from a backup.
//
// Call AdoptRestoredKey before an add-on stores its first set. Otherwise the store may switch later, when it reads
// a restored set, and the sets stored with the old key become unreadable.
func (s *Blobs) AdoptRestoredKey(ctx context.Context) error {
	var secret corev1.Secret
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: KeySecret}, &secret); err != nil {
		return client.IgnoreNotFound(err)
	}
	inUse := func() bool { return hmac.Equal(secret.Data[keyField], s.keys.Load().root) }
	if inUse() {
		s.keyVersion.Store(&secret.ResourceVersion)
		return nil
	}
	var chunks metav1.PartialObjectMetadataList
	chunks.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	if err := s.Client.List(ctx, &chunks, client.InNamespace(s.Namespace), client.MatchingLabels{labelChunk: "0"}); err != nil {
		return fmt.Errorf("list the stored sets of namespace %s: %w", s.Namespace, err)
	}
	// The list has the first chunk of each set. Read each set in turn: as a side effect, s.get switches to the
	// Secret's key if the set's digest was computed with that key.
	for i := 0; i < len(chunks.Items) && !inUse(); i++ {
		labels := chunks.Items[i].Labels
		if _, err := s.get(ctx, labels[labelAddon], Kind(labels[labelKind]), Digest(labels[labelDigest])); err != nil && !IsLost(err) {
			return err
		}
	}
	return nil
}

// KeyVersion returns the last resourceVersion at which AdoptRestoredKey found the key in use in KeySecret, or "".
func (s *Blobs) KeyVersion() string { return ptr.Deref(s.keyVersion.Load(), "") }
