package settingstore_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/settingstore"
)

var items = settingstore.EntryFile{List: "items", Key: "name", Validate: fileutil.RequireSingleDocument}

type edit = func(*settingstore.EntryList) error

func node[T any](value T) *yaml.Node {
	n, err := settingstore.YAMLNode(value)
	if err != nil {
		panic(err)
	}
	return n
}

func on(name string, change func(l *settingstore.EntryList, i int)) edit {
	return func(l *settingstore.EntryList) error {
		change(l, l.Index(func(other string) bool { return other == name }))
		return nil
	}
}

func add(name string) edit {
	return on("", func(l *settingstore.EntryList, _ int) { l.Add(node(map[string]string{"name": name, "x": "y1"})) })
}

func remove(name string) edit { return on(name, (*settingstore.EntryList).Remove) }

var (
	set   = on("a", func(l *settingstore.EntryList, i int) { l.Set(i, "rate", node(7)) })
	unset = on("a", func(l *settingstore.EntryList, i int) { l.Unset(i, "rate") })
	push  = on("a", func(l *settingstore.EntryList, i int) { l.Push(i, "bans", node("p, q")) })
)

var layouts = []struct {
	name, before string
	edit         edit
	after        string
}{
	{"add to an unindented list", "items:\n- name: a\n  s:\n  - x\n# end\n", add("b"), "items:\n- name: a\n  s:\n  - x\n- name: b\n  x: y1\n# end\n"},
	{"add to an indented list", "items:\n    - name: a # ü\n      # off: 1\n\n", add("b"), "items:\n    - name: a # ü\n      # off: 1\n    - name: b\n      x: y1\n\n"},
	{"add to []", "# top\nitems: [] # none\n", add("b"), "# top\nitems: # none\n  - name: b\n    x: y1\n"},
	{"add to null", "items:\n# - name: old\n", add("b"), "items:\n  - name: b\n    x: y1\n# - name: old\n"},
	{"add to ~", "items: ~\n", add("b"), "items:\n  - name: b\n    x: y1\n"},
	{"add to an empty file", "", add("b"), "items:\n  - name: b\n    x: y1\n"},
	{"add to comments", "# c\n---\n", add("b"), "# c\n---\nitems:\n  - name: b\n    x: y1\n"},
	{"add to {}", "{}\n", add("b"), "{items: [{name: b, x: y1}]}\n"},
	{"add without a final line break", "items:\n- name: a", add("b"), "items:\n- name: a\n- name: b\n  x: y1"},
	{"add before a document's end", "---\nitems:\n- name: a\n...\n", add("b"), "---\nitems:\n- name: a\n- name: b\n  x: y1\n...\n"},
	{"add to a flow list", "items: [{name: 'é]'}] # c\n", add("b"), "items: [{name: 'é]'}, {name: b, x: y1}] # c\n"},
	{"add to open brackets", "items: [\n  # none\n]\n", add("b"), "items: [{name: b, x: y1}\n  # none\n]\n"},
	{"add after a block scalar", "items:\n- name: a\n  t: |\n    x\n    # y\n", add("b"), "items:\n- name: a\n  t: |\n    x\n    # y\n- name: b\n  x: y1\n"},
	{"add a name that YAML 1.1 reads as false", "items: []\n", add("no"), "items:\n  - name: \"no\"\n    x: y1\n"},
	{"remove", "items:\n# A\n- name: a # x\n  s:\n  - 1\n\n  # B\n- name: b\n", remove("a"), "items:\n# A\n\n  # B\n- name: b\n"},
	{"remove below its dash", "items:\n  - # x\n    name: a\n  - name: b\n", remove("a"), "items:\n  - name: b\n"},
	{"remove the only entry", "items: # c\n  # d\n  - {name: a}\n# e\n", remove("a"), "items: [] # c\n  # d\n# e\n"},
	{"remove the first in a flow list", "items: [{name: a}, {name: b}]\n", remove("a"), "items: [{name: b}]\n"},
	{"remove the last in a flow list", "items: [{name: a}, {name: b}]\n", remove("b"), "items: [{name: a}]\n"},
	{"remove from JSON", "{\"items\": [\n {\"name\":\"a\"},\n {\"name\":\"b\"}\n]}\n", remove("a"), "{\"items\": [\n {\"name\":\"b\"}\n]}\n"},
	{"replace a value", "items:\n- name: a\n  rate: 120   # why\n", set, "items:\n- name: a\n  rate: 7   # why\n"},
	{"replace an empty value", "items:\n- name: a\n  rate:\n", set, "items:\n- name: a\n  rate: 7\n"},
	{"replace a flow value", "items:\n- {rate: 1, name: a}\n", set, "items:\n- {rate: 7, name: a}\n"},
	{"add a field", "items:\n- name: a\n  bans:\n  - x\n- name: b\n", set, "items:\n- name: a\n  bans:\n  - x\n  rate: 7\n- name: b\n"},
	{"add a flow field", "items:\n- { name: a }\n", set, "items:\n- { name: a, rate: 7 }\n"},
	{"remove a field", "items:\n- name: a\n  rate:\n  - 1\n  x: 2\n", unset, "items:\n- name: a\n  x: 2\n"},
	{"remove the last field", "items:\n- name: a\n  rate: 1\n- name: b\n", unset, "items:\n- name: a\n- name: b\n"},
	{"remove the first field", "items:\n- rate: 1\n  name: a\n", unset, "items:\n- \n  name: a\n"},
	{"remove a flow field", "items:\n- {name: a, rate: [1, 2]}\n", unset, "items:\n- {name: a}\n"},
	{"start an inner list", "items:\n- name: a\n", push, "items:\n- name: a\n  bans:\n    - p, q\n"},
	{"extend an inner list", "items:\n- bans:\n  - x # c\n  name: a\n", push, "items:\n- bans:\n  - x # c\n  - p, q\n  name: a\n"},
	{"extend an inner flow list", "items:\n- {name: a, bans: [x]}\n", push, "items:\n- {name: a, bans: [x, 'p, q']}\n"},
}

func TestAnEditChangesOnlyItsEntry(t *testing.T) {
	encodings := map[string]func(string) string{
		"LF":   func(s string) string { return s },
		"CRLF": func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"BOM":  func(s string) string { return "\ufeff" + s },
	}
	for _, c := range layouts {
		for name, encode := range encodings {
			if c.before == "" && name != "LF" {
				continue
			}
			got, err := items.Apply([]byte(encode(c.before)), c.edit)
			if diff := cmp.Diff(encode(c.after), string(got)); err != nil || diff != "" {
				t.Errorf("%s, %s: %v\n%s", c.name, name, err, diff)
			}
		}
	}
}

func TestMixedLineEndsSurvive(t *testing.T) {
	const before = "items:\r\n- name: a\n"
	got, err := items.Apply([]byte(before), add("b"))
	if want := before + "- name: b\n  x: y1\n"; err != nil || string(got) != want {
		t.Errorf("file = %q, %v; want %q", got, err, want)
	}
}

func TestUnusualFilesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"items:\n- &x {name: a}\n":              "anchors",
		"items:\n- name: a\n  rate: >\n    1\n": "layout",
		"items:\r- name: a\r- name: b\r":        "layout",
		"items:\n- name: a\n---\nitems: []\n":   "second document",
		"items:\n- name: a\n - name: b\n":       "did not find expected key",
		"\xff\xfe{\x00}\x00":                    "UTF-8",
	} {
		if _, err := items.Apply([]byte(text), set); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error = %v, want %q", text, err, want)
		}
	}
}

// FuzzAdd checks that no text causes a panic, and that an accepted edit only appends.
func FuzzAdd(f *testing.F) {
	for _, c := range layouts {
		f.Add(c.before)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var before, after struct{ Items []map[string]string }
		if yaml.Unmarshal([]byte(text), &before) != nil {
			return
		}
		_, _ = items.Apply([]byte(text), func(l *settingstore.EntryList) error {
			if len(l.Entries()) > 0 {
				l.Remove(0)
			}
			return nil
		})
		got, err := items.Apply([]byte(text), add("b"))
		if err != nil {
			return
		}
		err = yaml.Unmarshal(got, &after)
		if err != nil || len(after.Items) != len(before.Items)+1 {
			t.Errorf("%q became %q: %v", text, got, err)
		}
	})
}
