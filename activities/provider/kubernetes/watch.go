package kubernetes

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
)

var _ provider.TerminationWatcher = (*Provider)(nil)

// WatchTerminations reports the state of this provider's pods to the prober. It reads only metadata, and caches
// nothing.
func (p *Provider) WatchTerminations(ctx context.Context, report func(provider.InstanceEvent)) error {
	watcher, ok := p.client.(client.WithWatch)
	if !ok {
		return fmt.Errorf("watch pods: %w", errors.ErrUnsupported)
	}

	suffix, err := p.cluster.suffix(ctx)
	if err != nil {
		return err
	}

	// The version "0" starts with the pods in the API server's cache.
	pods := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: corev1.SchemeGroupVersion.Version, Kind: "PodList"}}

	watch, err := watcher.Watch(ctx, pods, p.selector(), &client.ListOptions{Namespace: p.settings.Namespace, Raw: &metav1.ListOptions{ResourceVersion: "0"}})
	if err != nil {
		return fmt.Errorf("watch pods: %w", err)
	}
	defer watch.Stop()

	for event := range watch.ResultChan() {
		pod, ok := event.Object.(*metav1.PartialObjectMetadata)
		if !ok {
			return fmt.Errorf("watch pods: %w", apierrors.FromObject(event.Object))
		}

		// Even a forced deletion sets the timestamp. The event type Deleted can also mean that a label was removed.
		inst := instanceFromMeta(pod, suffix)
		report(provider.InstanceEvent{
			Namespace: inst.Owner.Namespace, Name: inst.Owner.Name, UID: inst.Owner.UID,
			Place: inst.Place, Terminating: pod.DeletionTimestamp != nil,
		})
	}

	return nil
}

// selector matches this provider's pods.
func (p *Provider) selector() client.MatchingLabels {
	return client.MatchingLabels{labelManaged: "true", labelClusterID: p.clusterID, labelProvider: p.name}
}
