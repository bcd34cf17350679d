package plan

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/pager"

	"example.com/fairlead/internal/addons/manifest"
)

const (
	unfinished = "status.phase!=Succeeded,status.phase!=Failed"
	// maxOwners bounds the chain of a pod's controllers, which may have a cycle.
	maxOwners = 8
)

// PodReader reads live pods and their owners.
type PodReader struct {
	Client dynamic.Interface
	// Metadata returns zero for an object that does not exist.
	Metadata func(context.Context, manifest.ID) (metav1.ObjectMeta, error)
}

// PodVersion is a version of a pod that refers to an object.
type PodVersion struct {
	Pod             manifest.ID
	ResourceVersion string
}

// Users returns one user for each ConfigMap and Secret among objects that an unfinished pod of the owners refers to. It
// finds none in a namespace whose pods the add-on may not list.
func (p PodReader) Users(ctx context.Context, objects, owners map[manifest.ID]bool) (map[manifest.ID]PodVersion, error) {
	users := map[manifest.ID]PodVersion{}
	visit := func(o runtime.Object) error {
		pod := o.(*unstructured.Unstructured)

		ids := slices.DeleteFunc(configOf(pod), func(id manifest.ID) bool { return !objects[id] || users[id] != PodVersion{} })
		if len(ids) == 0 || !p.belongsTo(ctx, pod, owners) {
			return nil
		}

		for _, id := range ids {
			users[id] = PodVersion{Pod: manifest.IDOf(pod), ResourceVersion: pod.GetResourceVersion()}
		}

		return nil
	}

	listed := map[string]bool{}

	for id := range objects {
		if !IsConfig(id) || listed[id.Namespace] {
			continue
		}

		listed[id.Namespace] = true
		pages := pager.New(func(ctx context.Context, page metav1.ListOptions) (runtime.Object, error) {
			return p.Client.Resource(corev1.SchemeGroupVersion.WithResource("pods")).Namespace(id.Namespace).List(ctx, page)
		})

		if err := pages.EachListItem(ctx, metav1.ListOptions{FieldSelector: unfinished}, visit); err != nil && !apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("find the pods that use %s: %w", id, err)
		}
	}

	return users, nil
}

// belongsTo reports whether a pod, or one of the controllers above it, is among the owners. A selector would miss the pods
// of a CronJob or an operator. If a controller cannot be read, the pod counts.
func (p PodReader) belongsTo(ctx context.Context, pod *unstructured.Unstructured, owners map[manifest.ID]bool) bool {
	controller := metav1.GetControllerOf(pod)

	for depth := 0; controller != nil && depth < maxOwners; depth++ {
		// A reference does not say whether its kind is namespaced.
		global := manifest.ID{GroupKind: schema.FromAPIVersionAndKind(controller.APIVersion, controller.Kind).GroupKind(), Name: controller.Name}
		local := manifest.ID{GroupKind: global.GroupKind, Namespace: pod.GetNamespace(), Name: global.Name}

		if owners[local] || owners[global] {
			return true
		}

		live, err := p.Metadata(ctx, local)
		if err != nil {
			return true
		}

		controller = metav1.GetControllerOf(&live)
	}

	return owners[manifest.IDOf(pod)]
}
