package plan

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// formerManagers are the field managers of the tools from which an add-on adopts objects.
var formerManagers = []string{
	"helm", "kubectl", "kubectl-client-side-apply", "kubectl-create", "kubectl-replace",
	"argocd-controller", "argocd-application-controller", "kustomize-controller", "helm-controller",
}

// Former reports whether e belongs to a former manager: a tool, such as Helm or kubectl, from which add-ons adopt
// objects. On adoption the add-on takes over that manager's fields, and removes the ones that are not in its own
// manifest.
func Former(e metav1.ManagedFieldsEntry) bool {
	return e.Subresource == "" && slices.Contains(formerManagers, e.Manager)
}

// adopts reports whether the add-on would take ownership of the existing object t. Unlike Item.Adopts, this
// includes a handover from another add-on.
func (s *session) adopts(t *target) bool {
	return t.live != nil && !t.Shared && t.live.GetLabels()[addons.LabelAddon] != s.Addon && !s.owned[t.live.GetUID()]
}

// migrate predicts the object t as it will be after its adoption. It takes `result`, the outcome of a dry-run
// apply, and removes the fields that only former managers own. If the API server rejects the removal as invalid,
// as for an immutable field, migrate returns result unchanged and sets t.migrates to false.
//
// migrate removes the fields with a dry-run update, so that the API server fills in their defaults again. That
// sets t.rewrite, so the real write is an update too. Server-side apply would remove too much. If the manifest
// sets a map to {} and the map holds only defaults, an apply would delete the whole map.
func (s *session) migrate(ctx context.Context, t *target, result *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	t.migrates = true
	theirs := fieldsOf(result, Former)
	kept := fieldsOf(result, func(e metav1.ManagedFieldsEntry) bool { return !Former(e) })

	// The update would otherwise make the add-on the owner of what a webhook added to the dry run.
	own := s.ownResult(t, result)
	without := own.DeepCopy()

	for _, path := range exclusiveFields(theirs, kept) {
		removeAt(without.Object, path)
	}

	if reflect.DeepEqual(without, own) {
		return result, nil
	}
	without.SetManagedFields(slices.DeleteFunc(without.GetManagedFields(), Former))
	after, err := t.dryUpdate(ctx, without)
	switch {
	case apierrors.IsInvalid(err):
		t.migrates = false
		return result, nil
	case err != nil:
		return nil, fmt.Errorf("drop the fields of former managers: %w", err)
	}
	return after, nil
}

// removeAt removes the value at path from node and returns the result.
func removeAt(node any, path fieldpath.Path) any {
	last := len(path) == 1
	switch n := node.(type) {
	case map[string]any:
		if path[0].FieldName == nil {
			return node
		}
		name := *path[0].FieldName
		child, ok := n[name]
		switch {
		case !ok:
		case last:
			delete(n, name)
		default:
			n[name] = removeAt(child, path[1:])
		}
	case []any:
		i := slices.IndexFunc(n, func(element any) bool { return isElement(element, path[0]) })
		switch {
		case i < 0:
		case last:
			return slices.Delete(n, i, i+1)
		default:
			n[i] = removeAt(n[i], path[1:])
		}
	}
	return node
}

// isElement reports whether e selects the list element.
func isElement(element any, e fieldpath.PathElement) bool {
	switch {
	case e.Value != nil:
		return sameValue(element, (*e.Value).Unstructured())
	case e.Key == nil:
		return false
	}
	for _, f := range *e.Key {
		if keyField(element, f.Name) != fmt.Sprint(f.Value.Unstructured()) {
			return false
		}
	}
	return true
}

// toolLabels returns the labels to hide in t's diff, because they change only as a side effect of adoption:
//   - Fairlead adds app.kubernetes.io/managed-by to a chart's objects.
//   - Adoption removes the previous tool's label, unless the manifest sets it too. Helm's label is
//     app.kubernetes.io/managed-by, and Argo CD's is app.kubernetes.io/instance.
func (s *session) toolLabels(t *target) []pointer {
	if !s.adopts(t) {
		return nil
	}
	var out []pointer
	if s.Chart && !t.CRD { // the render adds this label to every object, whichever tool created it
		out = append(out, pointer{"metadata", "labels", manifest.ManagedBy})
	}
	for label, tool := range map[string]string{
		"app.kubernetes.io/managed-by": "the Helm release ", "app.kubernetes.io/instance": "the Argo CD application ",
	} {
		if _, rendered := t.GetLabels()[label]; !rendered && strings.HasPrefix(toolOf(t.live), tool) {
			out = append(out, pointer{"metadata", "labels", label})
		}
	}
	return out
}
