package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxPods bounds how many pods of a workload are inspected.
const maxPods = 100

// Pods are the pods that a workload owns.
type Pods struct {
	Items []corev1.Pod
	// Revision is the workload's newest revision, which need not have a pod yet. See revisionOf for its form.
	// It is empty if no pod matches the selector.
	Revision string
}

// Read returns a workload and its pods. kind belongs to the group apps or batch.
func Read(ctx context.Context, reader client.Reader, kind, namespace, name string) (*unstructured.Unstructured, Pods, error) {
	live := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "apps/v1", "kind": kind}}
	if kind == "CronJob" || kind == "Job" {
		live.SetAPIVersion("batch/v1")
	}

	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, live); err != nil {
		return nil, Pods{}, fmt.Errorf("get %s %s/%s: %w", kind, namespace, name, err)
	}

	pods, err := PodsOf(ctx, reader, live)

	return live, pods, err
}

// PodsOf returns up to maxPods pods that a workload owns. It returns none if the selector is empty or invalid, or if a
// confined add-on may not list pods.
func PodsOf(ctx context.Context, reader client.Reader, live *unstructured.Unstructured) (Pods, error) {
	var of metav1.LabelSelector

	convertErr := runtime.DefaultUnstructuredConverter.FromUnstructured(Selector(live), &of)
	selector, err := metav1.LabelSelectorAsSelector(&of)

	usable := convertErr == nil && err == nil && !selector.Empty()
	if !usable {
		return Pods{}, nil
	}

	// The selector only narrows the search, because other workloads' pods may match it too.
	scope := &client.ListOptions{Namespace: live.GetNamespace(), LabelSelector: selector}

	// The records cost a request, so they are read only if a pod matches.
	var (
		owner    owner
		ownerErr error
		once     sync.Once
	)

	pods, err := listOwned(ctx, reader, scope, func(p *corev1.Pod) bool {
		once.Do(func() { owner, ownerErr = readOwner(ctx, reader, live, scope) })

		return owner.owns(p)
	})
	if err != nil && !apierrors.IsForbidden(err) {
		return Pods{}, fmt.Errorf("list pods in %s: %w", live.GetNamespace(), err)
	}

	if ownerErr != nil {
		return Pods{}, fmt.Errorf("list the revisions of %s %s/%s: %w", live.GetKind(), live.GetNamespace(), live.GetName(), ownerErr)
	}

	// If no record can be read, the newest pod is the best evidence.
	if owner.revision == "" && len(pods) > 0 {
		newest := slices.MaxFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
		owner.revision = revisionOf(&newest)
	}

	return Pods{Items: pods, Revision: owner.revision}, nil
}

// Selector returns the pod selector of a workload, or nil. live may be nil.
func Selector(live *unstructured.Unstructured) map[string]any {
	if live == nil || !slices.Contains([]string{"apps", "batch"}, live.GroupVersionKind().Group) {
		return nil
	}

	selector, _, _ := unstructured.NestedMap(live.Object, "spec", "selector")

	return selector
}

// listOwned reads further pages if other workloads' pods fill the first.
func listOwned(ctx context.Context, reader client.Reader, scope client.ListOption, owns func(*corev1.Pod) bool) (pods []corev1.Pod, err error) {
	for next := ""; ; {
		var page corev1.PodList

		err = reader.List(ctx, &page, scope, client.Limit(maxPods), client.Continue(next))
		pods = append(pods, slices.DeleteFunc(page.Items, func(p corev1.Pod) bool { return !owns(&p) })...)
		next = page.Continue

		if err != nil || next == "" || len(pods) >= maxPods {
			return pods[:min(len(pods), maxPods)], err
		}
	}
}
