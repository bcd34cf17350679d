package render

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	kjson "sigs.k8s.io/json"

	"example.com/fairlead/internal/addons/manifest"
)

// Field is a path in an object and the value at that path, such as the value found in the cluster.
type Field struct {
	Path Path `json:"path"`
	// Value is empty if the field is absent.
	Value json.RawMessage `json:"value,omitempty"`
}

// Drifted compares the rendered object o with its live version. It returns the rendered fields that differ, each
// with its live value.
func Drifted(o manifest.Object, live map[string]any) []Field {
	var out []Field
	var walk func(at []string, want, have any)
	walk = func(at []string, want, have any) {
		wanted, isContainer := children(want)
		present, bothContainers := children(have)
		if _, positional := wanted["0"]; isContainer && bothContainers && (!positional || len(wanted) == len(present)) {
			for _, key := range slices.Sorted(maps.Keys(wanted)) {
				walk(append(at, key), wanted[key], present[key])
			}
		} else if value := encode(have); !bytes.Equal(encode(want), value) {
			out = append(out, Field{Path: Path{Object: o.ID(), Fields: slices.Clone(at)}, Value: value})
		}
	}
	walk(nil, o.Object, live)
	return out
}

// FieldAt returns the field at p among the rendered objects. It returns false if the object that p names is not
// one of them.
func FieldAt(set manifest.Set, p Path) (Field, bool) {
	i := slices.IndexFunc(set.Objects, func(o manifest.Object) bool { return o.ID() == p.Object })
	if i < 0 {
		return Field{}, false
	}
	value, _ := find(set.Objects[i].Object, p.Fields)
	return Field{Path: p, Value: encode(value)}, true
}

// WithFields returns a copy of the rendered objects in which the given fields are overwritten. A field with an
// empty Value is removed. Fields that the objects do not have are ignored.
func WithFields(set manifest.Set, fields []Field) manifest.Set {
	set.Objects = slices.Clone(set.Objects)
	for _, f := range fields {
		i := slices.IndexFunc(set.Objects, func(o manifest.Object) bool { return o.ID() == f.Path.Object })
		if i < 0 {
			continue
		}
		o := set.Objects[i].DeepCopy()
		var value any
		if kjson.UnmarshalCaseSensitivePreserveInts(f.Value, &value) == nil {
			replace(o.Object, f.Path.Fields, value)
		} else {
			remove(o.Object, f.Path.Fields)
		}
		set.Objects[i].Unstructured = o
	}
	return set
}

func remove(object map[string]any, fields []string) {
	last := len(fields) - 1
	switch parent, _ := find(object, fields[:last]); in := parent.(type) {
	case map[string]any:
		delete(in, fields[last])
	case []any:
		if i := slices.Index(keysOf(in), fields[last]); i >= 0 {
			replace(object, fields[:last], slices.Delete(in, i, i+1))
		}
	}
}

func encode(value any) json.RawMessage {
	if value == nil {
		return nil
	}
	data, _ := json.Marshal(value) // cannot fail: the value was decoded from JSON
	return data
}
