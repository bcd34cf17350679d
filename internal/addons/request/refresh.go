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
