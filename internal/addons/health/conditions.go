package health

import (
	"maps"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/pkg/text"
)

// normalizeStatus returns a copy of live in which observedGeneration and the conditions have their conventional
// types. Values that cannot be converted are removed. The kstatus library, which computes an object's health,
// fails on other types, such as the string observedGeneration of Argo Rollouts.
func normalizeStatus(live *unstructured.Unstructured) *unstructured.Unstructured {
	object := maps.Clone(live.Object)
	delete(object, "status")
	if old, ok := live.Object["status"].(map[string]any); ok {
		fields := maps.Clone(old)
		convertField(fields, "observedGeneration", generation)
		convertField(fields, "conditions", conditions)
		object["status"] = fields
	}
	return &unstructured.Unstructured{Object: object}
}

// convertField replaces a field with its converted value, or deletes it if it cannot be converted.
func convertField(fields map[string]any, name string, convert func(any) (any, bool)) {
	if value, ok := convert(fields[name]); ok {
		fields[name] = value
	} else {
		delete(fields, name)
	}
}

func generation(value any) (any, bool) {
	switch v := value.(type) {
	case int64:
		return v, true
	case string:
		n, err := strconv.ParseInt(v, 10, 64)
		return n, err == nil
	default:
		return nil, false
	}
}

func conditions(value any) (any, bool) {
	list, _ := value.([]any)
	var kept []any
	for _, item := range list {
		fields, ok := item.(map[string]any)
		if !ok {
			continue
		}
		c := map[string]any{}
		for _, name := range []string{"type", "status", "reason", "message"} {
			if s, ok := fields[name].(string); ok {
				c[name] = s
			}
		}
		if n, ok := generation(fields["observedGeneration"]); ok {
			c["observedGeneration"] = n
		}
		kept = append(kept, c)
	}
	return kept, len(kept) > 0
}

// condition is a status condition of an object.
type condition struct {
	kind, status, reason, message string
	// observed is the condition's observedGeneration, or 0 if it has none.
	observed int64
}

// conditionOf returns the condition of the given type from a normalized status.
func conditionOf(live *unstructured.Unstructured, kind string) (condition, bool) {
	value, _, _ := unstructured.NestedFieldNoCopy(live.Object, "status", "conditions")
	list, _ := value.([]any)
	for _, item := range list {
		fields, _ := item.(map[string]any)
		if fields["type"] != kind {
			continue
		}
		c := condition{kind: kind}
		c.status, _ = fields["status"].(string)
		c.reason, _ = fields["reason"].(string)
		c.message, _ = fields["message"].(string)
		c.observed, _ = fields["observedGeneration"].(int64)
		return c, true
	}
	return condition{}, false
}

// describe returns the condition's reason and message, or else its status.
func (c condition) describe() string {
	if why := text.Joined(c.reason, c.message); why != "" {
		return why
	}
	return "its condition " + c.kind + " is " + c.status
}

// replicaFailure returns the reason why a controller cannot create pods, such as a quota, or "".
func replicaFailure(live *unstructured.Unstructured) string {
	if c, ok := conditionOf(live, "ReplicaFailure"); ok && c.status == "True" {
		return c.message
	}
	return ""
}
