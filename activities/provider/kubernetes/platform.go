package kubernetes

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/internal/pkg/kube"
)

const (
	openShiftAPI = "security.openshift.io/v1"
	// gkeAPI is served by both Autopilot and Standard clusters.
	gkeAPI = "auto.gke.io/v1"
	// annotationAdjusted is set by Autopilot on a pod whose resources it has defaulted or changed.
	annotationAdjusted = "autopilot.gke.io/resource-adjustment"
)

// adaptToPlatform changes a new pod for OpenShift or GKE Autopilot. The spec hash covers none of these changes, so
// they replace no instance.
func (p *Provider) adaptToPlatform(ctx context.Context, pod *corev1.Pod) error {
	served, err := p.cluster.servedAPIs(ctx)
	if err != nil {
		return err
	}

	// OpenShift assigns the IDs from the namespace's range, and refuses others.
	if served[openShiftAPI] && !p.needsOwnIDs(ctx, pod) {
		pod.Spec.SecurityContext.RunAsUser = nil
		pod.Spec.SecurityContext.RunAsGroup = nil
		pod.Spec.SecurityContext.FSGroup = nil
	}

	resources := &pod.Spec.Containers[0].Resources
	if len(resources.Requests)+len(resources.Limits) > 0 {
		return nil
	}

	// Autopilot would bill 0.5 vCPU and 2 GiB. It raises requests that are below its minimums.
	onAutopilot, err := p.runsOnAutopilot(ctx, pod, served)
	if onAutopilot {
		resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")}
		resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("256Mi")}
	}

	return err
}

// needsOwnIDs reports whether a pod is in one of the namespaces in which OpenShift assigns no IDs, and is admitted with
// its own. Without any, the kubelet would refuse an image whose user is root.
func (p *Provider) needsOwnIDs(ctx context.Context, pod *corev1.Pod) bool {
	exempt := []string{"default", "kube-public", "kube-system", "openshift", "openshift-infra", "openshift-node"}
	if !slices.Contains(exempt, pod.Namespace) {
		return false
	}

	// Only a refusal counts. The request that follows reports any other error.
	err := p.client.Create(ctx, pod.DeepCopy(), kube.FieldOwner, client.DryRunAll)

	return !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err)
}

// servedAPIs returns the set of the cluster's group versions. One request lists them all, including those of an
// aggregated server that is down. Every failure is transient, because a guess could fail the Proxy permanently.
func (c *cluster) servedAPIs(ctx context.Context) (map[string]bool, error) {
	var groups metav1.APIGroupList

	if c.discovery != nil {
		if err := c.discovery.RESTClient().Get().AbsPath("/apis").Do(ctx).Into(&groups); err != nil {
			return nil, fmt.Errorf("discover the cluster's APIs: %w: %w", err, provider.ErrTransient)
		}
	}

	served := map[string]bool{}
	for _, version := range metav1.ExtractGroupVersions(&groups) {
		served[version] = true
	}

	return served, nil
}

// runsOnAutopilot reports whether Autopilot would give its default resources to the pod. No API group shows that, and
// the worker may read neither nodes nor webhooks, so on GKE it submits the pod as a dry run.
func (p *Provider) runsOnAutopilot(ctx context.Context, pod *corev1.Pod, served map[string]bool) (bool, error) {
	if p.settings.Autopilot != nil {
		return *p.settings.Autopilot, nil
	}

	if !served[gkeAPI] {
		return false, nil
	}

	admitted := pod.DeepCopy()
	err := p.client.Create(ctx, admitted, kube.FieldOwner, client.DryRunAll)

	return metav1.HasAnnotation(admitted.ObjectMeta, annotationAdjusted), err
}
