package plan

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/internal/annotations"
	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

const rbacGroup = "rbac.authorization.k8s.io"

// Retained returns the reason for each of an add-on's dropped objects that a prune or an uninstall does not delete.
// The objects may be rendered or live. A plan also retains what now belongs to someone else.
func Retained(dropped []*unstructured.Unstructured, prune, uninstall bool, as *addons.ServiceAccountRef) map[manifest.ID]string {
	var needed map[manifest.ID]bool
	if uninstall && as != nil {
		needed = permissionsOf(*as, dropped)
	}
	reasons := map[manifest.ID]string{}
	for _, o := range dropped {
		switch id, annotation := manifest.IDOf(o), annotations.Retained(o, uninstall); {
		case NeverDeleted(id.GroupKind):
			reasons[id] = fmt.Sprintf("a %s is never pruned", id.Kind)
		case annotation != "":
			reasons[id] = annotation
		case !prune && !uninstall:
			reasons[id] = "spec.prune is false"
		case needed[id]:
			reasons[id] = "the uninstall needs it to act as ServiceAccount " + as.Name
		}
	}
	return reasons
}

// permissionsOf returns the ID of a ServiceAccount, of its bindings among objects, and of their roles.
func permissionsOf(as addons.ServiceAccountRef, objects []*unstructured.Unstructured) map[manifest.ID]bool {
	account := manifest.ID{Namespace: as.Namespace, Name: as.Name}
	account.Kind = "ServiceAccount"
	ids := map[manifest.ID]bool{account: true}
	for _, o := range objects {
		binding := manifest.IDOf(o)
		if binding.Group != rbacGroup || !binds(o, as) {
			continue
		}
		role := binding
		role.Kind, _, _ = unstructured.NestedString(o.Object, "roleRef", "kind")
		role.Name, _, _ = unstructured.NestedString(o.Object, "roleRef", "name")
		if role.Kind == "ClusterRole" {
			role.Namespace = ""
		}
		ids[binding], ids[role] = true, true
	}
	return ids
}

func binds(binding *unstructured.Unstructured, as addons.ServiceAccountRef) bool {
	subjects, _ := binding.Object["subjects"].([]any)
	for _, subject := range subjects {
		s, _ := subject.(map[string]any)
		namespace, _ := s["namespace"].(string)
		if s["kind"] == "ServiceAccount" && s["name"] == as.Name && cmp.Or(namespace, binding.GetNamespace()) == as.Namespace {
			return true
		}
	}
	return false
}
