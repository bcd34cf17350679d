package mask

import (
	"cmp"
	"fmt"
	"strings"
)

// Hidden takes the place of a field's value that is derived in whole or in part.
type Hidden struct {
	// Shown is the value with the derived parts masked.
	Shown string
	// original makes two Hidden values equal only if the real values are.
	original string
}

// String returns h.Shown.
func (h Hidden) String() string { return h.Shown }

// Hider hides the derived values of one object. Its zero value hides nothing.
type Hider struct {
	// lines maps the path of each marked field to the lines that were rendered there, and those to how they are shown.
	lines map[string]map[string]string
	// keys maps the path of each derived key to the key that is shown instead.
	keys     map[string]string
	rendered []map[string]any
	marks    []mark
}

// Add registers a render of the object, with its marks. It ignores a render that was never compared, whose
// marks are "".
func (h *Hider) Add(rendered map[string]any, marks string) {
	if marks != "" {
		h.rendered, h.marks = append(h.rendered, rendered), append(h.marks, decode(marks)...)
	}
}

// Hide returns a copy of a live or planned object in which derived keys are masked and derived values are of type
// Hidden. In a marked field it also hides each line that no registered render has, because that line may be
// derived from an earlier secret.
func (h *Hider) Hide(object map[string]any) map[string]any {
	if len(h.marks) == 0 || object == nil {
		return object
	}
	h.index()
	out, _ := rewrite("", object, h.keys, h.show).(map[string]any)
	return out
}

// Coincidences returns the secrets not to search for in the object. Hide covers the places where they are derived,
// and masking the others would hide public text and reveal the secret.
func (h *Hider) Coincidences() (secrets []string) {
	for _, m := range h.marks {
		if m.Coincidence {
			secrets = append(secrets, m.Value)
		}
	}
	return secrets
}

func (h *Hider) index() {
	h.lines, h.keys = map[string]map[string]string{}, map[string]string{}
	for _, m := range h.marks {
		path := pathKey(m.Path)
		switch {
		case m.Coincidence:
		case m.Key && h.keys[path+separator+m.Value] == "":
			h.keys[path+separator+m.Value] = fmt.Sprintf("%s %d", DerivedPlaceholder, len(h.keys)+1)
		case m.Key:
		case h.lines[path] == nil:
			h.lines[path] = map[string]string{"": ""}
			fallthrough
		default:
			h.lines[path][m.Before+m.Value+m.After] = m.Before + DerivedPlaceholder + m.After
		}
	}
	for _, rendered := range h.rendered {
		rewrite("", rendered, nil, h.learn)
	}
}

// learn records the unmarked lines of a marked field as public.
func (h *Hider) learn(path string, value any) any {
	if known := h.lines[path]; known != nil {
		for _, line := range linesOf(value) {
			if _, marked := known[line]; !marked {
				known[line] = line
			}
		}
	}
	return value
}

func (h *Hider) show(path string, value any) any {
	known := h.lines[path]
	if known == nil || value == nil {
		return value
	}
	lines := linesOf(value)
	for i, line := range lines {
		shown, found := known[line]
		if !found {
			shown = DerivedPlaceholder
		}
		lines[i] = shown
	}
	hidden := Hidden{Shown: strings.Join(lines, "\n"), original: fmt.Sprint(value)}
	if hidden.Shown == hidden.original {
		return value
	}
	return hidden
}

// separator precedes each step of a path in the maps of a Hider.
const separator = "\x00"

func pathKey(path []string) string { return strings.Join(append([]string{""}, path...), separator) }

// rewrite copies a value. It renames the keys whose paths are in `keys`, and passes each scalar through leaf.
func rewrite(path string, value any, keys map[string]string, leaf func(path string, value any) any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, child := range v {
			below := path + separator + key
			out[cmp.Or(keys[below], key)] = rewrite(below, child, keys, leaf)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, element := range v {
			out[i] = rewrite(path+separator+step(element), element, keys, leaf)
		}
		return out
	}
	return leaf(path, value)
}
