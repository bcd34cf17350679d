package cluster

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
)

// maxDeletedSecrets is how many deleted Secrets are held in memory.
const maxDeletedSecrets = 1024

// WatchSecrets watches the metadata of Secrets in all namespaces, and records the last state of each one that is
// deleted. A password that was changed just before the deletion exists nowhere else.
func (c *Cluster) WatchSecrets(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	events, err := c.core.Secrets(metav1.NamespaceAll).Watch(ctx, options)
	if err != nil {
		return nil, err
	}
	return watch.Filter(events, func(e watch.Event) (watch.Event, bool) {
		secret, ok := e.Object.(*corev1.Secret)
		if !ok {
			return e, true // an error
		}
		e.Object = &metav1.PartialObjectMetadata{ObjectMeta: *secret.ObjectMeta.DeepCopy()}
		name := types.NamespacedName{Namespace: secret.Namespace, Name: secret.Name}
		c.deletedSecrets.Remove(name)
		if e.Type == watch.Deleted {
			c.deletedSecrets.Add(name, secret)
		}
		return e, true
	}), nil
}

// DeletedSecret returns the last state of a Secret whose deletion WatchSecrets has seen, or nil.
func (c *Cluster) DeletedSecret(namespace, name string) map[string]any {
	secret, ok := c.deletedSecrets.Get(types.NamespacedName{Namespace: namespace, Name: name})
	if !ok {
		return nil
	}
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(secret) // a Secret always converts
	object["apiVersion"], object["kind"] = "v1", "Secret"
	return object
}
