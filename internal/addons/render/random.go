package render

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// ErrRandomName means that an object's name differs between renders of the same input.
var ErrRandomName = errors.New("the object's name changes on every render: set a fixed name in the values")

// Path locates a value in a manifest.Set, the objects and hooks of one render.
type Path struct {
	Object manifest.ID
	// Hook marks a hook, and Nth distinguishes hooks with the same ID.
	Hook bool
	Nth  int
	// Fields is empty for the whole object. List elements appear by a unique key such as name=web,
	// and otherwise as an index.
	Fields []string
}

func (p Path) String() string { return p.Object.String() + " ." + strings.Join(p.Fields, ".") }

// Random returns the paths that differ between two renders of the same input. A path ends at a scalar, or at a
// map or list whose keys differ between the renders. If an object is in only one of the renders, the error
// wraps ErrRandomName.
func Random(a, b manifest.Set) ([]Path, error) {
	first, second := objectsByKey(a), objectsByKey(b)
	for _, pair := range [][2]map[objectKey]manifest.Object{{first, second}, {second, first}} {
		if unmatched := notIn(pair[0], pair[1]); unmatched != nil {
			return nil, fmt.Errorf("%s renders %s: %w", unmatched.Source, unmatched.ID(), ErrRandomName)
		}
	}
	var paths []Path
	for _, at := range sortedKeys(first) {
		for _, fields := range differing(first[at].Object, second[at].Object, nil) {
			paths = append(paths, Path{Object: at.id, Hook: at.hook, Nth: at.nth, Fields: fields})
		}
	}
	return paths, nil
}

// Keep preserves random values, such as generated passwords, across renders. It returns a copy of the fresh render
// in which the value at each path comes from the stored render. A path that either render lacks is skipped.
//
// If the two renders had different inputs, a stored value may be out of date. Call Uncertain first to find the
// paths where that may be so.
func Keep(stored, fresh manifest.Set, paths []Path) manifest.Set {
	before := objectsByKey(stored)
	out := fresh
	out.Objects, out.Hooks = slices.Clone(fresh.Objects), slices.Clone(fresh.Hooks)
	byKey := map[objectKey][]Path{}
	for _, p := range paths {
		at := objectKey{hook: p.Hook, id: p.Object, nth: p.Nth}
		byKey[at] = append(byKey[at], p)
	}
	visit(out, func(at objectKey, o *manifest.Object) {
		old, ok := before[at]
		if !ok || len(byKey[at]) == 0 {
			return
		}
		o.Unstructured = o.DeepCopy()
		for _, p := range byKey[at] {
			if len(p.Fields) == 0 {
				o.Unstructured = old.DeepCopy()
				return
			}
			if value, ok := find(old.Object, p.Fields); ok {
				replace(o.Object, p.Fields, value)
			}
		}
	})
	return out
}

// objectKey identifies an object within a set, where hooks may share an ID.
type objectKey struct {
	hook bool
	id   manifest.ID
	nth  int
}

// visit calls f with each object of the set, and its key.
func visit(set manifest.Set, f func(objectKey, *manifest.Object)) {
	seen := map[objectKey]int{}
	next := func(hook bool, o *manifest.Object) {
		at := objectKey{hook: hook, id: o.ID()}
		nth := seen[at]
		seen[at]++
		at.nth = nth
		f(at, o)
	}
	for i := range set.Objects {
		next(false, &set.Objects[i])
	}
	for i := range set.Hooks {
		next(true, &set.Hooks[i].Object)
	}
}

func objectsByKey(set manifest.Set) map[objectKey]manifest.Object {
	objects := map[objectKey]manifest.Object{}
	visit(set, func(at objectKey, o *manifest.Object) { objects[at] = *o })
	return objects
}

func sortedKeys(objects map[objectKey]manifest.Object) []objectKey {
	return slices.SortedFunc(maps.Keys(objects), func(a, b objectKey) int {
		return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
	})
}

// notIn returns the first object of a that b lacks, or nil.
func notIn(a, b map[objectKey]manifest.Object) *manifest.Object {
	for _, at := range sortedKeys(a) {
		if _, ok := b[at]; !ok {
			unmatched := a[at]
			return &unmatched
		}
	}
	return nil
}

// differing returns the paths where a and b differ. The parameter at is the path of a and b themselves, and is the
// prefix of every result.
func differing(a, b any, at []string) [][]string {
	inA, isContainer := children(a)
	inB, bothContainers := children(b)
	sameKeys := maps.EqualFunc(inA, inB, func(any, any) bool { return true })
	if !isContainer || !bothContainers || !sameKeys || reflect.TypeOf(a) != reflect.TypeOf(b) {
		if reflect.DeepEqual(a, b) {
			return nil
		}
		return [][]string{slices.Clone(at)}
	}
	var paths [][]string
	for _, key := range slices.Sorted(maps.Keys(inA)) {
		paths = append(paths, differing(inA[key], inB[key], append(at, key))...)
	}
	return paths
}

// children returns the elements of a map or list, keyed as in Path.Fields.
func children(v any) (map[string]any, bool) {
	switch in := v.(type) {
	case map[string]any:
		return in, true
	case []any:
		out := make(map[string]any, len(in))
		for i, key := range keysOf(in) {
			out[key] = in[i]
		}
		return out, true
	}
	return nil, false
}

// mergeKeys identify the entries of Kubernetes' keyed lists.
var mergeKeys = []string{"name", "mountPath", "devicePath", "containerPort", "port", "ip", "topologyKey", "type"}

// keysOf returns the Path.Fields key of each list element.
func keysOf(list []any) []string {
	keys := make([]string, len(list))
	for _, field := range mergeKeys {
		seen := map[string]bool{}
		for i, v := range list {
			if element, _ := v.(map[string]any); element[field] != nil {
				keys[i] = fmt.Sprint(field, "=", element[field])
				seen[keys[i]] = true
			}
		}
		if len(seen) == len(list) {
			return keys
		}
	}
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	return keys
}

func find(v any, fields []string) (any, bool) {
	for _, key := range fields {
		in, _ := children(v)
		var ok bool
		if v, ok = in[key]; !ok {
			return nil, false
		}
	}
	return v, true
}

// replace overwrites the value at fields, if it exists.
func replace(v any, fields []string, value any) {
	last := len(fields) - 1
	parent, ok := find(v, fields[:last])
	if !ok {
		return
	}
	switch in := parent.(type) {
	case map[string]any:
		if _, ok := in[fields[last]]; ok {
			in[fields[last]] = value
		}
	case []any:
		if i := slices.Index(keysOf(in), fields[last]); i >= 0 {
			in[i] = value
		}
	}
}
