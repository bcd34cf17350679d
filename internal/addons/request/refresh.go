package request

import (
	"context"
	"crypto/rand"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// Getter reads Kubernetes objects.
type Getter interface {
	Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error
}

// Patcher patches Kubernetes objects.
type Patcher interface {
	Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error
}

// Refresh requests an immediate reconcile of a GitSync or an Addon, and updates o from the
// response. The request is an annotation, so it survives a Temporal outage.
func Refresh(ctx context.Context, c Patcher, o client.Object) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, addons.AnnotationRefresh, rand.Text())
	return c.Patch(ctx, o, client.RawPatch(types.MergePatchType, patch), kube.FieldOwner)
}

// StatusIsCurrent reports whether the status reflects the Addon's current inputs.
func StatusIsCurrent(ctx context.Context, c Getter, addon *addons.Addon) bool {
	ready := map[string]bool{}

	for _, d := range addon.Spec.DependsOn {
		var dependency addons.Addon
		if c.Get(ctx, client.ObjectKey{Name: d.Name}, &dependency) == nil {
			ready[d.Name] = dependency.ReadyForDependents()
		}
	}

	return addon.Status.ObservedInputs == addon.Inputs(ready)
}
