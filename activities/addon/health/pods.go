package health

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/pods"
)

const (
	// maxPods bounds how many pods of a workload are inspected.
	maxPods = 100
	// recentRestart is how long after a restart the preceding crash can still explain an unhealthy workload.
	recentRestart = time.Minute
)

// selectorOf returns the pod selector of a workload, or nil.
func selectorOf(live *unstructured.Unstructured) map[string]any {
	if live == nil || live.GroupVersionKind().Group != "apps" && live.GroupVersionKind().Group != "batch" {
		return nil
	}
	value, _, _ := unstructured.NestedFieldNoCopy(live.Object, "spec", "selector")
	selector, _ := value.(map[string]any)
	return selector
}

// podProblem explains why a workload's pods are not running, since the workload's own status does not give the
// cause. It is best effort, and returns "" on any error.
func podProblem(ctx context.Context, reader client.Reader, f finding) string {
	all, _ := listPods(ctx, reader, f.id.Namespace, f.selector)

	// A crashed container is ready again as soon as it restarts, which the workload's status reflects only later.
	return cmp.Or(pods.Waiting(all), pods.Failure(restartedSince(all, time.Now().Add(-recentRestart))))
}

// listPods returns up to maxPods pods of a workload, or none if its selector is empty or invalid.
func listPods(ctx context.Context, reader client.Reader, namespace string, podSelector map[string]any) ([]corev1.Pod, error) {
	var of metav1.LabelSelector

	convertErr := runtime.DefaultUnstructuredConverter.FromUnstructured(podSelector, &of)
	selector, err := metav1.LabelSelectorAsSelector(&of)

	usable := convertErr == nil && err == nil && !selector.Empty()
	if !usable {
		return nil, nil
	}

	var list corev1.PodList

	err = reader.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector}, client.Limit(maxPods))

	return list.Items, err
}

// restartedSince returns the pods with a container that has restarted since t.
func restartedSince(all []corev1.Pod, t time.Time) []corev1.Pod {
	restarted := func(c corev1.ContainerStatus) bool {
		return c.RestartCount > 0 && c.State.Running != nil && c.State.Running.StartedAt.After(t)
	}
	return slices.DeleteFunc(all, func(p corev1.Pod) bool { return !slices.ContainsFunc(p.Status.ContainerStatuses, restarted) })
}
