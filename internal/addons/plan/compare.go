package plan

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"example.com/fairlead/internal/addons/manifest"
)

// serverMetadata are the metadata fields that the API server writes.
var serverMetadata = []string{"managedFields", "resourceVersion", "generation", "uid", "creationTimestamp", "selfLink"}

// normalize returns a copy of object for comparison. It omits the status, the metadata that the API server writes,
// the labels and annotations that mark the object's owner or protect it, and the ignored fields.
func normalize(object map[string]any, ignored []pointer) map[string]any {
	out := runtime.DeepCopyJSON(object)
	delete(out, "status")
	for _, name := range serverMetadata {
		pointer{"metadata", name}.remove(out)
	}
	for _, label := range markLabels {
		pointer{"metadata", "labels", label}.remove(out)
	}

	if key := manifest.ProtectionKey((&unstructured.Unstructured{Object: out}).GetAnnotations()); key != "" {
		pointer{"metadata", "annotations", key}.remove(out)
	}
	for _, annotation := range markAnnotations {
		pointer{"metadata", "annotations", annotation}.remove(out)
	}
	for _, p := range ignored {
		p.remove(out)
	}
	return out
}

// change is a field whose value would change. Live is its current value, or nil if it is unset.
type change struct {
	Path string
	Live any
}

// compare returns the fields that differ between the live and the planned object, sorted by path. A list whose
// length differs counts as one field.
func compare(live, planned map[string]any) []change {
	var out []change
	walk("", live, planned, func(c change) { out = append(out, c) })
	slices.SortFunc(out, func(a, b change) int { return strings.Compare(a.Path, b.Path) })
	return out
}

func walk(path string, live, planned any, found func(change)) {
	switch l := live.(type) {
	case map[string]any:
		if p, ok := planned.(map[string]any); ok {
			for _, key := range keysOf(l, p) {
				walk(path+"/"+key, l[key], p[key], found)
			}
			return
		}
	case []any:
		if p, ok := planned.([]any); ok && len(l) == len(p) {
			for i := range l {
				walk(path+"/"+strconv.Itoa(i), l[i], p[i], found)
			}
			return
		}
	}
	if !reflect.DeepEqual(live, planned) {
		found(change{Path: path, Live: live})
	}
}

func keysOf(a, b map[string]any) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// sameValue compares two JSON values, whatever Go types their numbers were decoded to.
func sameValue(a, b any) bool {
	return value.Equals(value.NewValueInterface(a), value.NewValueInterface(b))
}
