package mask

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// Comparison finds the derived values of a render's objects.
type Comparison struct {
	Words *PublicWords
	// Exempt lists field values that are never marked.
	Exempt map[string]bool
	// Public lists the secrets that consist of public words; see PublicWords.Among.
	Public []string
	// Names lists names that readers see anyway. Neither they nor their distinctive parts are marked.
	Names []string
}

// Marks compares a rendered object with its counterparts, and returns its marks as JSON. `altered` has one
// counterpart for each altered render, or nil where that render lacks the object. `control` was
// rendered like those, but with the real secrets; a value that differs from it is random, not derived.
//
// The values of a Secret get no marks, because they are always masked.
func (c Comparison) Marks(object, control map[string]any, altered []map[string]any) string {
	w := walker{Comparison: c, marks: []mark{}, isSecret: object["apiVersion"] == "v1" && object["kind"] == "Secret"}
	others := []any{control}
	for _, o := range altered {
		others = append(others, o)
	}
	w.walk(nil, object, others)
	w.addCoincidences(object)
	encoded, _ := json.Marshal(w.marks) // cannot fail: marks hold strings and booleans
	return string(encoded)
}

// GeneratedMarks is like Marks, for a render with other generated values. Those have no punctuation from the real ones, so
// one alteration shows where a value starts and ends.
func (c Comparison) GeneratedMarks(object, control, altered map[string]any) string {
	return c.Marks(object, control, []map[string]any{altered, altered})
}

// walker collects the marks of one object. In its methods, `others` holds the control's value and then the altered
// values at the same path. A missing one is nil.
type walker struct {
	Comparison
	isSecret bool
	marks    []mark
}

// addCoincidences marks the public secrets that occur outside the object's derived values.
func (w *walker) addCoincidences(object map[string]any) {
	if len(w.Public) == 0 || w.isSecret {
		return
	}
	hider := Hider{rendered: []map[string]any{object}, marks: w.marks}
	shown := fmt.Sprint(hider.Hide(object))
	for _, secret := range w.Public {
		if strings.Contains(shown, secret) {
			w.marks = append(w.marks, mark{Value: secret, Coincidence: true})
		}
	}
}

func (w *walker) walk(path []string, value any, others []any) {
	switch v := value.(type) {
	case nil:
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			w.entry(path, v, key, others)
		}
	case []any:
		for i, element := range v {
			elements := make([]any, len(others))
			for n, other := range others {
				elements[n] = counterpart(v, i, other)
			}
			w.walk(append(path, step(element)), element, elements)
		}
	default:
		if text := fmt.Sprint(v); !w.Exempt[text] {
			w.leaf(path, strings.Split(text, "\n"), others)
		}
	}
}

func (w *walker) entry(path []string, fields map[string]any, key string, others []any) {
	if len(path) == 0 && (key == "apiVersion" || key == "kind") {
		return
	}
	values := make([]any, len(others))
	derived := false
	for n, other := range others {
		theirs, _ := other.(map[string]any)
		value, found := theirs[key]
		values[n] = value
		if n > 0 && !found && w.isDerivedKey(key, len(theirs) == len(fields)) {
			derived = true
		}
	}
	if derived {
		w.add(mark{Path: path, Key: true, Value: key})
	}
	if !w.isSecret || !slices.Equal(path, []string{"data"}) {
		w.walk(append(path, key), fields[key], values)
	}
}

// isDerivedKey judges a key that an altered render lacks. `replaced` is true if that render has another key in
// its place. A field name such as "password" stays public even if a secret contains the same word.
func (w *walker) isDerivedKey(key string, replaced bool) bool {
	return replaced || !w.Words.public[key] && !w.Words.isPublic(key)
}

// counterpart returns the element of `other` that corresponds to list[i], or nil.
func counterpart(list []any, i int, other any) any {
	theirs, _ := other.([]any)
	if name := step(list[i]); name != "*" && (i >= len(theirs) || step(theirs[i]) != name) {
		if j := slices.IndexFunc(theirs, func(element any) bool { return step(element) == name }); j >= 0 {
			return theirs[j]
		}
	}
	if len(theirs) == len(list) {
		return theirs[i]
	}
	return nil
}

func (w *walker) leaf(path, lines []string, others []any) {
	control := linesOf(others[0])
	if control == nil {
		control = lines
	}
	var versions []version
	for _, other := range others[1:] {
		versions = append(versions, newVersion(linesOf(other)))
	}
	for i, line := range lines {
		from, to := w.span(lines, control, i, versions)
		if from < to {
			w.add(mark{Path: path, Before: line[:from], Value: line[from:to], After: line[to:]})
		}
	}
}

// version is a field's text in an altered render. Its lines are nil if the render lacks the field.
type version struct {
	lines []string
	has   map[string]bool
}

func newVersion(lines []string) version {
	v := version{lines: lines, has: map[string]bool{}}
	for _, line := range lines {
		v.has[line] = true
	}
	return v
}

func linesOf(value any) []string {
	switch value.(type) {
	case nil, map[string]any, []any:
		return nil
	}
	return strings.Split(fmt.Sprint(value), "\n")
}

// span returns the byte range of lines[i] that is derived. It is empty if the line is public.
func (w *walker) span(lines, control []string, i int, versions []version) (from, to int) {
	line := lines[i]
	from = len(line)
	whole, differs, compared := false, false, 0
	for _, v := range versions {
		if len(v.lines) != len(lines) || len(control) != len(lines) {
			whole = whole || w.lacks(v, line, control)
			continue
		}
		compared++
		if v.lines[i] != control[i] {
			start, end := difference(line, v.lines[i])
			differs, from, to = true, min(from, start), max(to, end)
		}
	}
	// One alteration alone may preserve the punctuation at the ends of a secret, so hide the whole line.
	if whole || differs && compared < 2 {
		return trimmed(line)
	}
	return from, to
}

// lacks reports whether a line is derived, judging by a version whose lines cannot be paired with the real ones.
func (w *walker) lacks(v version, line string, control []string) bool {
	if v.lines == nil {
		return !w.Words.isPublic(strings.TrimSpace(line))
	}
	return !v.has[line] && !slices.Equal(v.lines, control)
}

func trimmed(line string) (from, to int) {
	from = len(line) - len(strings.TrimLeft(line, " \t"))
	return from, from + len(strings.TrimSpace(line))
}

// difference returns the range of `line` between its common prefix and suffix with `other`, widened to whole
// words, because two hashes may start with the same digit.
func difference(line, other string) (from, to int) {
	for from < min(len(line), len(other)) && line[from] == other[from] {
		from++
	}
	to = len(line)
	for end := len(other); min(to, end) > from && line[to-1] == other[end-1]; end-- {
		to--
	}
	for from > 0 && inWord(line[from-1]) {
		from--
	}
	for to < len(line) && inWord(line[to]) {
		to++
	}
	return from, to
}

func inWord(b byte) bool { return b >= utf8.RuneSelf || word.Match([]byte{b}) }

// isInName reports whether a value is one of the Names, or a distinctive part of one, such as its random suffix.
func (w *walker) isInName(m mark) bool {
	return slices.ContainsFunc(w.Names, func(name string) bool {
		return name == m.Before+m.Value+m.After || len(m.Value) >= minSearched && strings.Contains(name, m.Value)
	})
}

func (w *walker) add(m mark) {
	if w.isInName(m) {
		return
	}

	m.Path, m.Common = slices.Clone(m.Path), w.Words.isPublic(m.Value)
	w.marks = append(w.marks, m)
	// A value may span several secrets, as in user:password@host, and a log may show just one of them.
	for _, part := range strings.FieldsFunc(m.Value, func(r rune) bool { return strings.ContainsRune(" :@,;\"'", r) }) {
		if part != m.Value && len(part) >= 2*minSearched && !w.Words.isPublic(part) {
			w.marks = append(w.marks, mark{Value: part})
		}
	}
}
