package plan

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.com/fairlead/internal/addons/manifest"
)

// setIndex records how the objects of a set relate to each other. The set (Request.Set) is the output of rendering
// an add-on, and a target is one of its objects.
type setIndex struct {
	byID map[manifest.ID]*target
	// kinds maps "Kind.group" to the CRD that defines it, and "group/version" to the APIService that serves it.
	kinds map[string]manifest.ID
	// absent are the objects that the plan creates.
	absent map[manifest.ID]bool
	// preHooks are the hooks that are created before those objects.
	preHooks []manifest.ID
	// scaled are the objects whose replicas an autoscaler in the set controls.
	scaled map[manifest.ID]bool
}

func newSetIndex(targets []*target) setIndex {
	idx := setIndex{
		byID: map[manifest.ID]*target{}, kinds: map[string]manifest.ID{},
		absent: map[manifest.ID]bool{}, scaled: map[manifest.ID]bool{},
	}
	for _, t := range targets {
		if idx.byID[t.id] == nil {
			idx.byID[t.id] = t
		}
		group, _, _ := unstructured.NestedString(t.Object.Object, "spec", "group")
		switch {
		case manifest.IsDefinition(t.id.GroupKind):
			kind, _, _ := unstructured.NestedString(t.Object.Object, "spec", "names", "kind")
			idx.kinds[kind+"."+group] = t.id
		case t.id.GroupKind == apiServiceKind:
			version, _, _ := unstructured.NestedString(t.Object.Object, "spec", "version")
			idx.kinds[group+"/"+version] = t.id
		case t.id.GroupKind == autoscalerKind:
			recordScaleTarget(idx.scaled, t.Unstructured)
		}
	}
	return idx
}

// markAbsent records the targets that do not exist.
func (idx setIndex) markAbsent(targets []*target) {
	for _, t := range targets {
		if t.live == nil {
			idx.absent[t.id] = true
		}
	}
}

func preHooks(hooks []manifest.Hook) (ids []manifest.ID) {
	for _, h := range hooks {
		if slices.ContainsFunc(h.Events, func(e manifest.Event) bool { return strings.HasPrefix(string(e), "pre-") }) {
			ids = append(ids, h.ID())
		}
	}

	return ids
}

// provides returns a message naming the CRD or APIService in the set that adds kind k, or "".
func (idx setIndex) provides(k schema.GroupVersionKind) string {
	for _, key := range []string{k.Kind + "." + k.Group, k.GroupVersion().String()} {
		if id, ok := idx.kinds[key]; ok {
			return id.String() + " is created by the same plan"
		}
	}
	return ""
}

// definition returns the CRD in the set that defines kind k.
func (idx setIndex) definition(k schema.GroupKind) (manifest.ID, bool) {
	id, ok := idx.kinds[k.String()]
	return id, ok && k.Group != ""
}

// serves reports whether a live CRD serves the version.
func serves(definition *unstructured.Unstructured, version string) bool {
	if definition == nil {
		return false
	}
	versions, _, _ := unstructured.NestedSlice(definition.Object, "spec", "versions")
	return slices.ContainsFunc(versions, func(v any) bool {
		fields, _ := v.(map[string]any)
		return fields["name"] == version && fields["served"] == true
	})
}

// missingReference checks whether an API server error says that a referenced object was not found. It returns the
// referenced object if the same plan creates it. `text` is the error message, and `about` is the object that the
// API server rejected.
func (idx setIndex) missingReference(text string, about manifest.ID) (manifest.ID, bool) {
	if !strings.Contains(text, "not found") && !strings.Contains(text, " was found") {
		return manifest.ID{}, false
	}
	mentioned := words(text)
	kinds := strings.ToLower(text)
	var found []manifest.ID

	for _, id := range slices.AppendSeq(slices.Clone(idx.preHooks), maps.Keys(idx.absent)) {
		near := id.Namespace == "" || id.Namespace == about.Namespace
		if id != about && near && mentioned[id.Name] && strings.Contains(kinds, strings.ToLower(id.Kind)) {
			found = append(found, id)
		}
	}
	if len(found) == 0 {
		return manifest.ID{}, false
	}
	return slices.MinFunc(found, func(a, b manifest.ID) int { return strings.Compare(a.String(), b.String()) }), true
}

// words splits text into words, without the quotes and punctuation around names.
func words(text string) map[string]bool {
	out := map[string]bool{}
	for _, word := range strings.FieldsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-.:", r)
	}) {
		out[strings.Trim(word, ".:")] = true
	}
	return out
}
