package logs

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/workload"
)

// maxListed bounds the memory for each list of a namespace's objects. Further pages are not read.
const maxListed = 5000

var podKind = schema.GroupKind{Kind: "Pod"}

// Pod is a pod of an add-on.
type Pod struct {
	corev1.Pod

	// HookRun is the ID of the hook's run that created the pod or its Job, or "".
	HookRun string
}

// Owner identifies the pods of an add-on.
type Owner struct {
	Addon *addons.Addon
	// Objects are the add-on's objects and hooks. A hook is found by its label, so it needs no name here.
	Objects []manifest.ID
}

// Pods returns the pods that the add-on's objects and hooks own, even through a CronJob or a custom resource. For a
// cluster-scoped owner, it searches only spec.namespace. The problems name the lists that failed, and are not masked.
func (o Owner) Pods(ctx context.Context, reader client.Reader) (pods []Pod, problems []string) {
	namespaces := []string{o.Addon.Spec.Namespace}

	for _, id := range o.Objects {
		if id.GroupKind == podKind || workload.GroupMayOwnPods(id.Group) {
			namespaces = append(namespaces, id.Namespace)
		}
	}

	slices.Sort(namespaces)

	for _, namespace := range slices.Compact(namespaces) {
		// An empty namespace would list the whole cluster.
		if namespace == "" {
			continue
		}

		found, err := o.podsIn(ctx, reader, namespace)
		pods = append(pods, found...)

		if err != nil {
			problems = append(problems, fmt.Sprintf("cannot find all pods in namespace %s: %v", namespace, err))
		}
	}

	return pods, problems
}

// podsIn returns the pods that it has found together with an error.
func (o Owner) podsIn(ctx context.Context, reader client.Reader, namespace string) (found []Pod, problem error) {
	var (
		pods  corev1.PodList
		lists errgroup.Group
	)

	scope := &client.ListOptions{Namespace: namespace, Limit: maxListed}
	if err := reader.List(ctx, &pods, scope); err != nil || len(pods.Items) == 0 {
		return nil, err
	}

	// The other lists run at once, because a rollback allows little time.
	controllers := make([]metav1.PartialObjectMetadataList, len(workload.Controllers))

	for i, kind := range workload.Controllers {
		controllers[i].SetGroupVersionKind(kind)
		lists.Go(func() error { return reader.List(ctx, &controllers[i], scope) })
	}

	problem = lists.Wait()
	if pods.Continue != "" {
		problem = fmt.Errorf("it has more than %d pods", maxListed)
	}

	// owned maps each of the add-on's controllers to its hook run.
	owned := map[types.UID]string{}

	for _, list := range controllers {
		for _, controller := range list.Items {
			if run, ok := o.owns(controller.ObjectMeta, owned); ok {
				owned[controller.UID] = run
			}
		}
	}

	for _, pod := range pods.Items {
		if run, ok := o.owns(pod.ObjectMeta, owned); ok || o.has(podKind, namespace, pod.Name) {
			found = append(found, Pod{Pod: pod, HookRun: run})
		}
	}

	return found, problem
}

// owns reports whether an object is a hook of the add-on, or is owned by one of the add-on's objects or controllers.
func (o Owner) owns(object metav1.ObjectMeta, controllers map[types.UID]string) (hookRun string, ok bool) {
	if run := object.Annotations[addons.AnnotationHookRun]; run != "" && object.Labels[addons.LabelAddon] == o.Addon.Name {
		return run, true
	}

	for _, ref := range object.OwnerReferences {
		kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
		ownerIsClusterScoped := object.Namespace == o.Addon.Spec.Namespace && o.has(kind, "", ref.Name)

		if run, ok := controllers[ref.UID]; ok || ownerIsClusterScoped || o.has(kind, object.Namespace, ref.Name) {
			return run, true
		}
	}

	return "", false
}

func (o Owner) has(kind schema.GroupKind, namespace, name string) bool {
	return slices.Contains(o.Objects, manifest.ID{GroupKind: kind, Namespace: namespace, Name: name})
}
