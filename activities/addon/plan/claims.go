package plan

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// ungrownClaims returns a warning for each claim template that t enlarges. A template applies only to new claims.
func ungrownClaims(t *target) (warnings []string) {
	if t.live == nil || t.id.GroupKind.String() != "StatefulSet.apps" {
		return nil
	}

	var live, desired appsv1.StatefulSet

	// The dry run reports a manifest that cannot be decoded.
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(t.live.Object, &live)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(t.UnstructuredContent(), &desired)

	for _, was := range live.Spec.VolumeClaimTemplates {
		for _, is := range desired.Spec.VolumeClaimTemplates {
			if size := is.Spec.Resources.Requests.Storage(); is.Name == was.Name && size.Cmp(*was.Spec.Resources.Requests.Storage()) > 0 {
				warnings = append(warnings, fmt.Sprintf("the existing claims %[1]s-N keep their size; grow each as in "+
					"`kubectl -n %[2]s patch pvc %[1]s-0 -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":%[3]q}}}}'`", is.Name+"-"+live.Name, live.Namespace, size))
			}
		}
	}

	return warnings
}
