package setstore

import (
	"context"
	"crypto/hmac"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// AdoptRestoredKey switches to the key in the Secret if a stored set matches that key, which means that both
// were restored from a backup. Call it before an add-on stores its first set. Otherwise the switch happens
// later, when a restored set is read, and the sets stored with the old key become unreadable.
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
	for i := 0; i < len(chunks.Items) && !inUse(); i++ {
		labels := chunks.Items[i].Labels
		if _, err := s.get(ctx, labels[labelAddon], Kind(labels[labelKind]), Digest(labels[labelDigest])); err != nil && !IsLost(err) {
			return err
		}
	}
	return nil
}
