package kubernetes

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/kube"
)

// labelLegacyUID is the label that the legacy operator, Fairlead's predecessor, put on its pods. Its value is the
// UID of the pod's Proxy.
const labelLegacyUID = "proxy-operator-uid"

// adoptable reports whether o was created by the legacy operator and has not been adopted yet. The name of o
// must derive from the UID in the legacy label, which rules out unrelated pods.
func adoptable(o client.Object) bool {
	l := o.GetLabels()
	return l[labelLegacyUID] != "" && l[labelUID] == "" && o.GetName() == provider.InstanceName(l[labelLegacyUID])
}

// adopt gives a legacy pod the labels and annotations of a pod created for req. These include req.Hash, which
// marks the pod as up to date. That is an assumption, because the spec that the pod was created from is unknown.
func (p *Provider) adopt(ctx context.Context, req provider.Request, pod *corev1.Pod) error {
	before := pod.DeepCopy()
	meta := p.objectMeta(req)
	maps.Copy(pod.Labels, meta.Labels)
	if pod.Annotations == nil {
		pod.Annotations = map[string]string{}
	}
	maps.Copy(pod.Annotations, meta.Annotations)
	if err := p.client.Patch(ctx, pod, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}), kube.FieldOwner); err != nil {
		return fmt.Errorf("adopt pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}
