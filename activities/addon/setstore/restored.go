package setstore

import (
	"context"
	"crypto/hmac"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// AdoptRestoredKey switches the store to a key that was restored from a backup. The store identifies each set (an
// add-on's stored render, plan or inventory) by a keyed digest. It loaded its key from the Secret named by
// KeySecret, but a later restore can put a different key in that Secret. AdoptRestoredKey switches to the Secret's
// key only if some set was stored with that key, because such a set shows that the key came from a backup.
//
// Call it before an add-on stores its first set. Otherwise the store switches only when it reads a restored set,
// and the sets that it stored until then with the old key become unreadable.
func (s *Store) AdoptRestoredKey(ctx context.Context) error {
	var secret corev1.Secret
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: KeySecret}, &secret); err != nil {
		return client.IgnoreNotFound(err)
	}
	inUse := func() bool { return hmac.Equal(secret.Data[keyField], s.keys.Load().root) }
	if inUse() {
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
