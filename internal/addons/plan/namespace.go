package plan

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file lets several add-ons list one Namespace. The first has its label on it. Each of the others is a guest: it
// applies its fields under a field manager of its own, so the API server removes a field only when none lists it.

// guestPrefix and an add-on's name make up its field manager as a guest.
const guestPrefix = addons.FieldManager + "/"

// joinNamespace makes the add-on a guest of a Namespace that another add-on owns. It remains one after the owner has
// left, because taking the Namespace over would remove the owner's fields.
func (s *session) joinNamespace(ctx context.Context, t *target) error {
	if t.id.GroupKind != namespaceKind || t.Shared || t.live == nil {
		return nil
	}
	owner := t.live.GetLabels()[addons.LabelAddon]
	if owner == "" || owner == s.Addon {
		return nil
	}
	hold, err := s.hold(ctx, owner, t)
	if err != nil || hold != Held && !s.owned[t.live.GetUID()] {
		return err
	}
	t.Shared = true
	t.manager = guestPrefix + s.Addon
	t.Unstructured = t.DeepCopy()
	pointer{"metadata", "labels", addons.LabelAddon}.remove(t.Object.Object)
	pointer{"metadata", "annotations", helmName}.remove(t.Object.Object)
	pointer{"metadata", "annotations", helmNamespace}.remove(t.Object.Object)
	return nil
}

// checkCoOwners blocks a write to a Namespace that would overwrite a field for which another add-on wants another
// value. Otherwise their drift corrections would undo each other.
func (s *session) checkCoOwners(ctx context.Context, item *Item, t *target, planned *unstructured.Unstructured) error {
	if t.id.GroupKind != namespaceKind || t.Shared && t.manager == "" {
		return nil
	}
	// A guest also has to apply the fields that have its values already, or they would go when the owner drops them.
	if t.manager != "" && item.Unverified == "" {
		guest := func(e metav1.ManagedFieldsEntry) bool { return e.Manager == t.manager }
		item.Unmarked = !fieldsOf(t.live, guest).Equals(fieldsOf(planned, guest))
	}
	// Ownership marks and ignored fields are no disagreement.
	ours := normalize(t.Object.Object, s.ignored(t))
	for _, path := range pathsOf(fieldsOf(t.live, func(metav1.ManagedFieldsEntry) bool { return true })) {
		value, isText := valueAt(ours, path).(string)
		if !isText || value == valueAt(t.live.Object, path) {
			continue
		}
		other, err := s.coOwner(ctx, t, path, func(theirs any) bool { return theirs != value })
		if other != "" {
			item.Owner = OwnerOf(other)
			item.Blocked = fmt.Sprintf("the add-on %s sets %s to another value: make the two agree, or remove the field from one", other, path)
		}
		if other != "" || err != nil {
			return err
		}
	}
	return nil
}

// withoutCoOwned removes from fields those that another add-on still lists. The field manager of one that has left
// remains on the Namespace, and must not retain them.
func (s *session) withoutCoOwned(ctx context.Context, t *target, fields *fieldpath.Set) (*fieldpath.Set, error) {
	for _, path := range pathsOf(fields) {
		other, err := s.coOwner(ctx, t, path, func(any) bool { return true })
		if err != nil {
			return nil, err
		}
		if other != "" {
			fields = fields.Difference(fieldpath.NewSet(path))
		}
	}
	return fields, nil
}

// coOwner returns another add-on that has applied a field of a Namespace and wants a value that matches, or "".
func (s *session) coOwner(ctx context.Context, t *target, path fieldpath.Path, matches func(value any) bool) (string, error) {
	if t.id.GroupKind != namespaceKind || s.Wants == nil {
		return "", nil
	}
	for _, e := range t.live.GetManagedFields() {
		other := addonOf(e, t.live)
		applied := fieldsOf(t.live, func(same metav1.ManagedFieldsEntry) bool { return same.Manager == e.Manager })
		if other == "" || other == s.Addon || !applied.Has(path) {
			continue
		}
		wanted, err := s.Wants(ctx, other, t.id)
		if err != nil {
			return "", fmt.Errorf("read the manifest of the add-on %s: %w", other, err)
		}
		if value := valueAt(wanted, path); value != nil && matches(value) {
			return other, nil
		}
	}
	return "", nil
}

// addonOf returns the add-on that applied the fields of e, or "".
func addonOf(e metav1.ManagedFieldsEntry, live *unstructured.Unstructured) string {
	if isAddonApply(e) {
		return live.GetLabels()[addons.LabelAddon]
	}
	if guest, ok := strings.CutPrefix(e.Manager, guestPrefix); ok {
		return guest
	}
	return ""
}
