package preview

import (
	"slices"

	"example.com/fairlead/internal/addons/storage"
)

// maxChangedKeys bounds the list of changed keys, in bytes. It leaves a message space for the changed objects.
const maxChangedKeys = 160

// changedValues names the keys whose values were added, changed or removed. It returns "" if there are none, or if a
// render has no record of its keys.
func changedValues(running, next storage.Render) string {
	if running.ValueKeys == nil || next.ValueKeys == nil {
		return ""
	}

	names := slices.Concat(keysNotIn(running.ValueKeys, next.ValueKeys), keysNotIn(next.ValueKeys, running.ValueKeys))
	if len(names) == 0 {
		return ""
	}

	slices.Sort(names)

	return "values changed: " + joinLimited(slices.Compact(names), ", ", maxChangedKeys)
}

// keysNotIn returns the names of the entries of keys whose digests other lacks.
func keysNotIn(keys, other map[string]string) (names []string) {
	for digest, name := range keys {
		if _, ok := other[digest]; !ok {
			names = append(names, name)
		}
	}

	return names
}
