package plan

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/manifest"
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
		id := manifest.IDOf(o)
		annotation := manifest.RetainedBy(o, uninstall)

		switch {
		case NeverDeleted(id.GroupKind):
			reasons[id] = neverPruned(id)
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

// neverPruned returns the note for an object of a kind that is never deleted, or "".
func neverPruned(id manifest.ID) string {
	if !NeverDeleted(id.GroupKind) {
		return ""
	}

	return "a " + id.Kind + " is never pruned"
}

// markNeeded marks the leftovers through which Fairlead acts. Without them it could not finish a sync, or undo one.
func (s *session) markNeeded() {
	// A binding that is still rendered may need a role that is not.
	objects := s.liveLeftovers()
	for _, t := range s.targets {
		objects = append(objects, t.Unstructured)
	}

	for _, as := range s.Self.Accounts {
		needed := permissionsOf(as, objects)

		for _, l := range s.leftovers {
			if needed[l.ID] {
				l.needed = "Fairlead needs it to act as ServiceAccount " + account.Name(&as)
			}
		}
	}
}

// lockoutReason returns a reason to block the replacement of a binding through which Fairlead acts, or "".
func (s *session) lockoutReason(item *Item, t *target) string {
	grants := func(as addons.ServiceAccountRef) bool { return binds(t.live, as) }
	if item.Action != Replace || !slices.ContainsFunc(s.Self.Accounts, grants) {
		return ""
	}

	return "Fairlead acts through this binding, and could not create it again after deleting it: give the new binding another name"
}

// permissionsOf returns the ID of a ServiceAccount, of its bindings among objects, and of their roles.
func permissionsOf(as addons.ServiceAccountRef, objects []*unstructured.Unstructured) map[manifest.ID]bool {
	id := manifest.ID{Namespace: as.Namespace, Name: as.Name}
	id.Kind = "ServiceAccount"

	ids := map[manifest.ID]bool{id: true}
	for _, o := range objects {
		if !binds(o, as) {
			continue
		}

		binding := manifest.IDOf(o)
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
			return binding.GroupVersionKind().Group == rbacGroup
		}
	}
	return false
}
