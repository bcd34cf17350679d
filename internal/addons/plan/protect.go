package plan

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// protect adds the annotations of Request.ProtectFrom to body, the object to write for t. They are not part of the
// render, so setting the field runs no hook and changes no hash.
func (s *session) protect(t *target, body *unstructured.Unstructured) {
	protection := s.protection(t)
	if key, value, ok := strings.Cut(protection, "="); ok {
		all := labels.Merge(body.GetAnnotations(), labels.Set{key: value, addons.AnnotationProtection: protection})
		body.SetAnnotations(all)
	}
}

// protectionDiffers reports whether a write would add, restore or remove the protection of the live object.
func (s *session) protectionDiffers(t *target) bool {
	want, live := s.protection(t), t.live.GetAnnotations()
	if want == "" {
		return manifest.ProtectionKey(live) != "" && ownedAt(t.live, pointer{"metadata", "annotations", addons.AnnotationProtection}) &&
			t.GetAnnotations()[addons.AnnotationProtection] == ""
	}

	return live[addons.AnnotationProtection] != want || manifest.ProtectionKey(live) == ""
}

func (s *session) protection(t *target) string {
	var live map[string]string
	if t.live != nil {
		live = t.live.GetAnnotations()
	}

	return manifest.Protection(s.ProtectFrom, t, live)
}
