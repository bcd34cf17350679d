package plan

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

// maxFieldNames bounds the fields in Item.Blocked, in bytes, so that a status has space for the remedy.
const maxFieldNames = 300

// pointerIndex matches a position in a list, within the Path of a change.
var pointerIndex = regexp.MustCompile(`/(\d+)(/|$)`)

// immutableMessage matches the API server's messages for an immutable field. There is no error code for this,
// and each kind's validation has its own wording.
var immutableMessage = regexp.MustCompile(`(?is)immutable|updates to .* are forbidden|(may|must|can) ?not (be )?(change|update)`)

// immutableFields returns the fields that a dry run's error reports as immutable. It returns nil if the error
// has any other cause.
func immutableFields(err error) []string {
	status := apierrors.APIStatus(nil)
	if !apierrors.IsInvalid(err) || !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	var fields []string
	for _, c := range status.Status().Details.Causes {
		if !isImmutableCause(c) {
			return nil
		}
		fields = append(fields, c.Field)
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

func isImmutableCause(c metav1.StatusCause) bool {
	switch c.Type {
	case metav1.CauseTypeForbidden:
		return immutableMessage.MatchString(c.Message)
	case metav1.CauseTypeFieldValueInvalid:
		// Match only the text after the last colon. The text before it quotes the field's value, which may
		// contain the same words.
		return immutableMessage.MatchString(c.Message[strings.LastIndex(c.Message, ": ")+1:])
	}
	return false
}

// immutableInStatefulSet are the immutable fields of a StatefulSet. Up to Kubernetes 1.34, the error names only the spec.
var immutableInStatefulSet = []string{"spec.selector", "spec.serviceName", "spec.podManagementPolicy", "spec.volumeClaimTemplates"}

// immutableOf returns the fields of t that an error about the blamed ones may concern.
func immutableOf(t *target, blamed []string) []string {
	if t.id.GroupKind.String() == "StatefulSet.apps" && slices.Contains(blamed, "spec") {
		return immutableInStatefulSet
	}

	return blamed
}

// mayRetainImmutable reports whether t is the add-on's own object, and no replacement is offered for it. It is false
// for an unrestored object, whose difference comes from the source although its manifest counts as applied.
func (s *session) mayRetainImmutable(t *target) bool {
	offered := (s.ReplaceAllowed || s.ReplaceOffered) && !holdsData(t.id.GroupKind)

	return t.live != nil && !offered && !s.adopts(t) && !s.previous[t.id].Unrestored
}

// planAroundImmutable plans an object whose apply is refused because of the immutable fields in `blamed`. A webhook may
// have changed them when the object was created. Helm sends only what its manifest changes, and so succeeds. The
// apply therefore repeats the live values of those that the source has not changed.
func (s *session) planAroundImmutable(ctx context.Context, t *target, blamed []string, caveat string) (forecast, error) {
	t.fixed = s.fixedFields(t, blamed)
	if len(t.fixed) > 0 {
		// The live value may also contradict another field, as a selector does its template.
		if result, err := s.dryRun(ctx, t); !apierrors.IsInvalid(err) && len(immutableFields(err)) == 0 {
			return s.interpret(ctx, t, result, err, caveat)
		}
	}

	// No apply is possible, as when a webhook has removed a list entry. An unchanged manifest needs none.
	t.fixed = nil
	if t.live != nil && s.isUnchanged(t, nil) && !s.unmarked(t) {
		for _, field := range blamed {
			t.fixed = append(t.fixed, fieldpath.MakePathOrDie(field))
		}

		return forecast{planned: t.live.Object}, nil
	}

	return s.planReplacement(ctx, t, blamed, caveat)
}

// fixedFields returns the rendered fields, at or below the blamed ones, that differ from the live object although the
// source has not changed them.
func (s *session) fixedFields(t *target, blamed []string) []fieldpath.Path {
	return slices.DeleteFunc(pathsOf(allFields(t.live).Leaves()), func(path fieldpath.Path) bool {
		name := listIndex.ReplaceAllString(path.String(), "") + "."
		isBlamed := slices.ContainsFunc(immutableOf(t, blamed), func(field string) bool {
			field = "." + listIndex.ReplaceAllString(field, "") + "."

			return strings.HasPrefix(name, field) || strings.HasPrefix(field, name)
		})
		rendered := valueAt(t.Object.Object, path)
		differs := rendered != nil && !sameValue(rendered, valueAt(t.live.Object, path))

		return !isBlamed || !differs || valueAt(t.live.Object, path[:len(path)-1]) == nil || !s.isUnchanged(t, path)
	})
}

// isUnchanged reports whether the source has the applied value at path. An empty path stands for the whole manifest.
func (s *session) isUnchanged(t *target, path fieldpath.Path) bool {
	// A recheck has no applied render, so it relies on the plan. If that creates the object, an earlier attempt did so.
	if item := t.reviewed; item != nil {
		return item.Action == Create || item.Action != Replace && slices.Contains(item.Immutable, s.fieldName(path))
	}

	return !slices.ContainsFunc(s.writtenManifests(t), func(m map[string]any) bool { return !sameValue(valueAt(m, path), valueAt(t.Object.Object, path)) })
}

// writtenManifests returns the manifests from which the live object may have been written. The first may be nil.
func (s *session) writtenManifests(t *target) []map[string]any {
	all := []map[string]any{s.appliedManifest(t)}

	for _, set := range s.Interrupted {
		if i := slices.IndexFunc(set.Objects, func(o manifest.Object) bool { return o.ID() == t.id }); i >= 0 {
			all = append(all, set.Objects[i].Object)
		}
	}

	return all
}

// appliedManifest returns the manifest from which the live object was last written, or nil if that is unknown.
func (s *session) appliedManifest(t *target) map[string]any {
	before, known := s.before[t.id]

	switch {
	case known && !s.Applied:
		return before.Object
	case s.Applied, s.Resumed:
		return t.Object.Object
	}

	return nil
}

// fixedNames returns the names of t.fixed, for Item.Immutable.
func (s *session) fixedNames(t *target) (names []string) {
	for _, path := range t.fixed {
		names = append(names, s.fieldName(path))
	}

	return names
}

func (s *session) fieldName(path fieldpath.Path) string {
	return s.mask.Leaf(strings.TrimPrefix(path.String(), "."))
}

// changedImmutable names the changed fields that are at or below item.Immutable. The API server blames only
// spec.template for a Job's new image.
func (s *session) changedImmutable(item *Item, t *target) string {
	var names []string

	for _, c := range t.changes {
		name := strings.ReplaceAll(pointerIndex.ReplaceAllString(strings.TrimPrefix(c.Path, "/"), "[$1]$2"), "/", ".")
		isBlamed := func(field string) bool { return strings.HasPrefix(name, field) }

		if slices.ContainsFunc(immutableOf(t, item.Immutable), isBlamed) {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		names = item.Immutable
	}

	return text.Head(s.mask.Leaf(strings.Join(names, ", ")), maxFieldNames, "…")
}

// HookRemedy returns the end of a message about an immutable field of a Job, and "" for another kind.
func HookRemedy(id manifest.ID) string {
	if id.GroupKind != jobKind {
		return ""
	}

	return "; or make it a hook, because a hook reruns a Job at each upgrade"
}

// fixedWarning returns the warning about t.fixed, which must not be empty.
func (s *session) fixedWarning(t *target) string {
	return "differs from the source in immutable fields, which keep their live values: " + text.Head(strings.Join(s.fixedNames(t), ", "), maxReason, "…")
}
