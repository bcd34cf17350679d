package plan

import (
	"k8s.io/apimachinery/pkg/runtime"

	"example.com/fairlead/internal/addons/manifest"
)

// predict estimates the result of applying t, without calling the API server. It adds no default values. A list in
// the rendered manifest replaces the live list, so entries that exist only in the live list are dropped.
func (s *session) predict(t *target) map[string]any {
	desired := s.body(t).Object
	if t.id.GroupKind == secretKind {
		manifest.FoldStringData(desired)
	}
	if t.live == nil {
		return desired
	}
	live := t.live.DeepCopy().Object
	for _, p := range abandonedFields(t.live, desired) {
		if t.manager == "" { // a guest of a Namespace leaves the owner's fields
			p.remove(live)
		}
	}
	return overlay(live, desired).(map[string]any)
}

// overlay merges top into base and returns the result. It may modify base.
func overlay(base, top any) any {
	switch top := top.(type) {
	case map[string]any:
		under, ok := base.(map[string]any)
		if !ok {
			return runtime.DeepCopyJSON(top)
		}
		for key, value := range top {
			if value == nil {
				delete(under, key)
				continue
			}
			under[key] = overlay(under[key], value)
		}
		return under
	case []any:
		under, _ := base.([]any)
		merged := make([]any, len(top))
		for i, entry := range top {
			merged[i] = overlay(counterpart(under, entry), entry)
		}
		return merged
	}
	return top
}

// counterpart returns a copy of the element of `list` that corresponds to `entry`, or nil if there is none. That
// is the first element that has the same name as `entry`, or that contains all of its fields with equal values.
func counterpart(list []any, entry any) any {
	for _, live := range list {
		if _, isMap := live.(map[string]any); isMap && listKeys(nil).resembles(live, entry) {
			return runtime.DeepCopyJSONValue(live)
		}
	}
	return nil
}
