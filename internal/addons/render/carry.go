package render

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
)

// minSharedWord is the length from which two random values do not have a word in common by chance.
const minSharedWord = 6

// Uncertain returns the paths that are unsafe to pass to the function Keep after a chart's inputs have changed.
// Keep preserves random values, such as generated passwords, by copying them from the stored render into a new
// one.
//
// A path is uncertain in these cases:
//   - The non-random part of its value changed.
//   - It addresses a list entry by position, and the list's length changed.
//   - The stored render lacks the path, and its new value may be derived from another random value. Keep would
//     overwrite only that other value, so the two would no longer match.
//
// `paths` must locate all the random values. `samples` must hold at least two renders of the new inputs, starting
// with the render that Keep would copy into. A part of a value counts as random only if it differs between the
// samples. It can match by chance, so more samples may shorten the result. They never add a path.
func Uncertain(stored manifest.Set, samples []manifest.Set, paths []Path) []Path {
	old := objectsByKey(stored)
	var fresh []map[objectKey]manifest.Object
	for _, s := range samples {
		fresh = append(fresh, objectsByKey(s))
	}
	var carried []string
	for _, p := range paths {
		if _, ok := p.valueIn(old); ok {
			carried = append(carried, p.textIn(fresh[0]))
		}
	}
	return slices.DeleteFunc(slices.Clone(paths), func(p Path) bool {
		if _, ok := p.valueIn(old); !ok {
			return !mayDerive(p.textIn(fresh[0]), carried)
		}
		var texts []string
		for _, objects := range fresh {
			texts = append(texts, maskVolatile(p.textIn(objects)))
		}
		return !p.shifted(old, fresh[0]) && matchesSamples(maskVolatile(p.textIn(old)), texts)
	})
}

// IsDigest reports whether the value at p in `set` contains a hash. Callers use it to find the values that
// Uncertain cannot judge. A hash of a random value differs in every render, so comparing renders does not show
// whether the hash's other inputs changed.
func IsDigest(set manifest.Set, p Path) bool {
	return hashPattern.MatchString(p.textIn(objectsByKey(set)))
}

// IsToken reports whether the values at p in a and b are both single words of the same length, as two random
// tokens would be.
func IsToken(a, b manifest.Set, p Path) bool {
	_, inA := p.valueIn(objectsByKey(a))
	first, second := p.textIn(objectsByKey(a)), p.textIn(objectsByKey(b))
	return inA && len(first) == len(second) && word.FindString(first+second) == first+second
}

// SameButTime reports whether the values at p in a and b are equal apart from timestamps. Callers need it because
// the function Random, which finds volatile values by comparing two renders, misses a timestamp if both renders
// print the same time. A date without seconds does not count as a timestamp.
func SameButTime(a, b manifest.Set, p Path) bool {
	return timestamp.ReplaceAllString(p.textIn(objectsByKey(a)), "") == timestamp.ReplaceAllString(p.textIn(objectsByKey(b)), "")
}

func mayDerive(text string, from []string) bool {
	opaque := hashPattern.MatchString(text) || pemBlock.MatchString(text)
	return slices.ContainsFunc(from, func(value string) bool {
		return opaque || slices.ContainsFunc(word.FindAllString(maskVolatile(value), -1), func(w string) bool { return len(w) >= minSharedWord && strings.Contains(text, w) })
	})
}

// valueIn returns the value at p, and whether it exists.
func (p Path) valueIn(objects map[objectKey]manifest.Object) (any, bool) {
	o, ok := objects[objectKey{hook: p.Hook, id: p.Object, nth: p.Nth}]
	if !ok {
		return nil, false
	}
	return find(o.Object, p.Fields)
}

// textIn returns the value at p as text, with base64 decoded.
func (p Path) textIn(objects map[objectKey]manifest.Object) string {
	value, _ := p.valueIn(objects)
	text, isText := value.(string)
	if !isText {
		data, _ := json.Marshal(value) // objects came from JSON
		return expandBase64(string(data))
	}
	if data, err := base64.StdEncoding.DecodeString(text); err == nil && p.Object.Kind == "Secret" && p.Fields[0] == "data" {
		text = string(data)
	}
	return expandBase64(text)
}

// shifted reports whether p addresses an item by its position in a list whose length differs between a and b.
func (p Path) shifted(a, b map[objectKey]manifest.Object) bool {
	for i, field := range p.Fields {
		parent := p
		parent.Fields = p.Fields[:i]
		inA, _ := parent.valueIn(a)
		inB, _ := parent.valueIn(b)
		listA, _ := inA.([]any)
		if listB, _ := inB.([]any); len(listA) != len(listB) && !strings.Contains(field, "=") {
			return true
		}
	}
	return false
}
