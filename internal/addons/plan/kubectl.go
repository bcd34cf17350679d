package plan

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

// This file handles the fields that were added with kubectl and that the source does not set.

// kubectlAnnotations are annotations that kubectl writes itself, which do not count as manual additions.
var kubectlAnnotations = []string{lastApplied, "kubectl.kubernetes.io/restartedAt", "kubernetes.io/change-cause"}

// addedByHand returns a warning about fields that were added with kubectl and are not in the source, or "" if there
// are none. It looks for them in `planned`, which is the object as it would be after the apply.
func (s *session) addedByHand(t *target, planned map[string]any) string {
	var added []string
	for _, path := range s.kubectlFields(t, &unstructured.Unstructured{Object: planned}) {
		added = append(added, path.String())
	}

	if len(added) == 0 {
		return ""
	}

	slices.Sort(added)

	return "added with kubectl and not in the source: " + text.Head(s.mask.Leaf(strings.Join(added, ", ")), maxReason, "…")
}

// kubectlFieldsToDrop returns the fields that Request.RemoveKubectlFields removes from the live object.
func (s *session) kubectlFieldsToDrop(t *target) *fieldpath.Set {
	out := fieldpath.NewSet()
	if !s.RemoveKubectlFields || t.live == nil {
		return out
	}

	others := fieldsOf(t.live, func(e metav1.ManagedFieldsEntry) bool { return !isKubectl(e) && !isAddonApply(e) })
	for _, path := range s.kubectlFields(t, t.live) {
		shared := others.Has(path) || !fieldsUnder(others, path).Empty()
		if !shared && !isSafeguard(path) {
			out.Insert(path)
		}
	}

	return out
}

// kubectlFields returns the fields that kubectl added to object, which is a version of t.
func (s *session) kubectlFields(t *target, object *unstructured.Unstructured) []fieldpath.Path {
	if t.live == nil || t.Shared || s.adopts(t) {
		return nil
	}

	return slices.DeleteFunc(s.unrendered(t, fieldsOf(object, isKubectl)), func(path fieldpath.Path) bool {
		name := path[len(path)-1].FieldName
		return name != nil && slices.Contains(kubectlAnnotations, *name)
	})
}

func isKubectl(e metav1.ManagedFieldsEntry) bool {
	return strings.HasPrefix(e.Manager, "kubectl") && e.Subresource != "status"
}

// isSafeguard reports whether removing a field would do harm. Without its replicas, a workload shrinks to one pod, and
// without its protection, an object can be deleted.
func isSafeguard(path fieldpath.Path) bool {
	name := path[len(path)-1].FieldName
	return path.String() == ".spec.replicas" || name != nil && manifest.CanRetain(*name)
}
