package render

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/manifest"
)

// Uncertain returns the random paths whose stored value Keep cannot be trusted to carry over to a
// render of other inputs. samples are at least two renders of those inputs, and Keep would modify
// the first. More samples can only shorten the result.
//
// A value is uncertain if its fixed part changed, if its list has no keys and changed in length,
// or if it is new and may be derived from a value that is carried over.
func Uncertain(stored manifest.Set, samples []manifest.Set, paths []Path) []Path {
	old := objectsByKey(stored)
	var fresh []map[objectKey]manifest.Object
	for _, s := range samples {
		fresh = append(fresh, objectsByKey(s))
	}
	var carried []string
	for _, p := range paths {
		if _, ok := p.in(old); ok {
			carried = append(carried, p.text(fresh[0]))
		}
	}
	return slices.DeleteFunc(slices.Clone(paths), func(p Path) bool {
		if _, ok := p.in(old); !ok {
			return !mayDerive(p.text(fresh[0]), carried)
		}
		var texts []string
		for _, objects := range fresh {
			texts = append(texts, maskVolatile(p.text(objects)))
		}
		return !p.shifted(old, fresh[0]) && fits(maskVolatile(p.text(old)), texts)
	})
}

// IsDigest reports whether the value at p in set contains a hash. Comparing renders cannot show
// which inputs it depends on.
func IsDigest(set manifest.Set, p Path) bool { return digest.MatchString(p.text(objectsByKey(set))) }

// IsToken reports whether a and b both have a single word of the same length at p.
func IsToken(a, b manifest.Set, p Path) bool {
	_, inA := p.in(objectsByKey(a))
	first, second := p.text(objectsByKey(a)), p.text(objectsByKey(b))
	return inA && len(first) == len(second) && word.FindString(first+second) == first+second
}

// SameButTime reports whether a and b differ at p only in timestamps, which two quick renders
// may agree on.
func SameButTime(a, b manifest.Set, p Path) bool {
	return timestamp.ReplaceAllString(p.text(objectsByKey(a)), "") == timestamp.ReplaceAllString(p.text(objectsByKey(b)), "")
}

func mayDerive(text string, from []string) bool {
	opaque := digest.MatchString(text) || pemBlock.MatchString(text)
	return slices.ContainsFunc(from, func(value string) bool {
		return opaque || slices.ContainsFunc(word.FindAllString(maskVolatile(value), -1), func(w string) bool { return len(w) > 5 && strings.Contains(text, w) })
	})
}

// in returns the value at p.
func (p Path) in(objects map[objectKey]manifest.Object) (any, bool) {
	o, ok := objects[objectKey{hook: p.Hook, id: p.Object, nth: p.Nth}]
	if !ok {
		return nil, false
	}
	return find(o.Object, p.Fields)
}

// text returns the value at p as decoded text.
func (p Path) text(objects map[objectKey]manifest.Object) string {
	value, _ := p.in(objects)
	text, isText := value.(string)
	if !isText {
		data, _ := json.Marshal(value) // objects came from JSON
		return decoded(string(data))
	}
	if data, err := base64.StdEncoding.DecodeString(text); err == nil && p.Object.Kind == "Secret" && p.Fields[0] == "data" {
		text = string(data)
	}
	return decoded(text)
}

// shifted reports whether p addresses a list by position, and the list's length differs.
func (p Path) shifted(a, b map[objectKey]manifest.Object) bool {
	for i, field := range p.Fields {
		parent := p
		parent.Fields = p.Fields[:i]
		inA, _ := parent.in(a)
		inB, _ := parent.in(b)
		listA, _ := inA.([]any)
		if listB, _ := inB.([]any); len(listA) != len(listB) && !strings.Contains(field, "=") {
			return true
		}
	}
	return false
}
