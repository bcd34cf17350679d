package proposals

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml3 "go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/fileutil"
)

func setFlags(text []byte, flags request.Flags) (next edit, err error) {
	next = edit{text: text, verb: verbUpdate, flags: flags}
	for _, f := range []struct {
		key   string
		value *bool
	}{
		{"adopt", flags.Adopt}, {"allowAdoptChanges", flags.AllowAdoptChanges},
		{"manualSync", flags.ManualSync}, {"prune", flags.Prune}, {"suspend", flags.Suspend},
	} {
		if f.value == nil {
			continue
		}
		if next.text, err = setFlag(next.text, f.key, *f.value); err != nil {
			return edit{}, fmt.Errorf("%w: %w", request.ErrInvalid, err)
		}
		next.body += fmt.Sprintf("Set %s to %t.\n", f.key, *f.value)
	}
	if flags.Suspend != nil {
		next.verb = map[bool]string{true: "suspend", false: "resume"}[*flags.Suspend]
	}
	return next, nil
}

// setFlag sets one top-level boolean and leaves the rest of the text unchanged, because re-encoding the
// document would lose blank lines and alignment. It tries several textual edits, and returns the first one that
// parses to the intended document.
func setFlag(text []byte, key string, value bool) ([]byte, error) {
	var want map[string]any
	if err := fileutil.ConfigYAML.Unmarshal(text, &want); err != nil {
		return nil, err
	}
	if current, _ := want[key].(bool); current == value {
		return text, nil
	}

	_, present := want[key]
	want[key] = value

	candidates := insertions
	if present {
		candidates = replacements
	}

	return firstThatParsesTo(want, key, candidates(text, key, strconv.FormatBool(value)))
}

// firstThatParsesTo returns the first candidate that is the wanted document. key names the edited field in the error.
func firstThatParsesTo(want map[string]any, key string, candidates [][]byte) ([]byte, error) {
	for _, candidate := range candidates {
		var got map[string]any
		if fileutil.ConfigYAML.Unmarshal(candidate, &got) == nil && reflect.DeepEqual(got, want) {
			return candidate, nil
		}
	}

	return nil, fmt.Errorf("cannot set %s without changing other values; edit the file instead", key)
}

func replacements(text []byte, key, value string) (candidates [][]byte) {
	for _, m := range regexp.MustCompile(key+`["']? *:(?:( +)[\w~*]+)?`).FindAllSubmatchIndex(text, -1) {
		head, word := text[:m[1]], fmt.Append([]byte(" "), value)
		if m[3] >= 0 {
			head, word = text[:m[3]], word[1:]
		}
		candidates = append(candidates, slices.Concat(head, word, text[m[1]:]))
	}
	return candidates
}

// insertions returns three candidate texts, each of which adds the missing key in a different position: at the end
// of the file, on the line before the last key, or after the first "{" (for YAML in flow style).
func insertions(text []byte, key, value string) [][]byte {
	var doc yaml3.Node
	if fileutil.ConfigYAML.Read(text).UnmarshalV3(&doc) != nil {
		return nil
	}

	entries := doc.Content[0].Content
	newline := newlineOf(text)
	last, lines := entries[len(entries)-2], slices.Collect(bytes.Lines(text))
	line := fmt.Appendf(nil, "%s%s%s", strings.Repeat(" ", last.Column-1), strings.TrimSpace(key+": "+value), newline)

	return [][]byte{
		slices.Concat(bytes.TrimSuffix(text, newline), newline, line),
		slices.Concat(slices.Insert(lines, min(last.Line-1, len(lines)), line)...),
		bytes.Replace(text, []byte("{"), fmt.Appendf(nil, "{%q: %s, ", key, value), 1),
	}
}

func newlineOf(text []byte) []byte {
	if bytes.Contains(text, []byte("\r\n")) {
		return []byte("\r\n")
	}

	return []byte("\n")
}
