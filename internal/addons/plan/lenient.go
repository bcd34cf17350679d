package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Charts that work with Helm may contain three kinds of flaws: unknown fields, nulls, and duplicate list keys.
// Helm 3 uses create and patch requests, for which the API server drops the first two and accepts the third.
// Server-side apply rejects all three, so the plan has to work around them. Only the API server knows the schema,
// so these patterns extract the flaws from its error messages.
var (
	flawPattern     = regexp.MustCompile(`(?m)(?:\): |^\s+)(\..*): (?:field not declared in schema|duplicate entries for key (\[.*\]))$`)
	nullPattern     = regexp.MustCompile(`(\S+) in body must be of type [\w,]+: "null"`)
	selectorPattern = regexp.MustCompile(`^\[(?:"(?:[^"\\]|\\.)*"|[^\]"])*\]`)
	keyPattern      = regexp.MustCompile(`(\w+)=("(?:[^"\\]|\\.)*"|[^,\]]+)`)
)

// maxFlaws limits the flaws that are tolerated in one object, because each new flaw can cost another dry run.
const maxFlaws = 100

// flaw is an unknown field, a null in a custom resource, or a list with a duplicate key.
type flaw struct {
	// path is in the server's notation: .spec.containers[name="web"].env
	path string
	// duplicate is the repeated key, such as [name="LEVEL"].
	duplicate string
	null      bool
}

// tolerate records in t.flaws the flaws that err reports, so that the next dry run works around them, and
// returns whether any is new. Unknown fields are tolerated only in charts; in a folder of manifests they remain
// errors, as they are for kubectl.
func (s *session) tolerate(t *target, err error) bool {
	if err == nil || t.strict || len(t.flaws) >= maxFlaws {
		return false
	}
	before := len(t.flaws)
	for _, f := range flawsIn(err.Error()) {
		if (s.Chart || f.null || f.duplicate != "") && !slices.Contains(t.flaws, f) {
			t.flaws = append(t.flaws, f)
		}
	}
	return len(t.flaws) > before
}

func flawsIn(message string) []flaw {
	var all []flaw
	if strings.Contains(message, "failed to create typed patch object") {
		for _, m := range flawPattern.FindAllStringSubmatch(message, -1) {
			all = append(all, flaw{path: m[1], duplicate: m[2]})
		}
	}
	for _, m := range nullPattern.FindAllStringSubmatch(message, -1) {
		all = append(all, flaw{path: "." + m[1], null: true})
	}
	return all
}

// warning returns the warning text that the plan shows for the object t. The text reports:
//   - The tolerated flaws.
//   - The claims that a larger template does not grow.
//   - Fields that were added with kubectl, and lists that are LeftAlone.
//   - Immutable fields that differ from an unchanged source.
//   - Each JSON pointer in spec.ignoreDifferences that selects a different list entry than it did in the last
//     applied manifest.
func (s *session) warning(t *target, added string) string {
	all := append(s.movedRules(t), ungrownClaims(t)...)
	if added != "" {
		all = append(all, added)
	}

	if len(t.fixed) > 0 {
		all = append(all, s.fixedWarning(t))
	}

	if t.Warning != "" {
		all = append(all, t.Warning)
	}
	for _, f := range t.flaws {
		switch {
		case f.null:
			all = append(all, "null field "+f.path+" is ignored")
		case f.duplicate == "":
			all = append(all, "unknown field "+f.path+" is ignored")
		default:
			all = append(all, "duplicate entry "+f.duplicate+" in "+f.path)
		}
	}
	slices.Sort(all)
	return s.mask.Leaf(strings.Join(all, ", "))
}

func (t *target) dropFlawedFields(body *unstructured.Unstructured) {
	for _, f := range t.flaws {
		if f.duplicate == "" {
			visit(body.Object, f.path, func(parent map[string]any, field string) {
				if !f.null || parent[field] == nil {
					delete(parent, field)
				}
			})
		}
	}
}

func (t *target) duplicates() []flaw {
	return slices.DeleteFunc(slices.Clone(t.flaws), func(f flaw) bool { return f.duplicate == "" })
}

// dropDuplicates removes the duplicates from the list at f.path in `body`. Of the entries with the same key, only
// the last remains.
func (f flaw) dropDuplicates(body map[string]any) {
	visit(body, f.path, func(parent map[string]any, field string) {
		list, _ := parent[field].([]any)
		var unique []any
		for i, entry := range list {
			if !f.keys().contains(list[i+1:], entry) {
				unique = append(unique, entry)
			}
		}
		parent[field] = unique
	})
}

// restoreDuplicates replaces the list at f.path in the merged object with the list from the desired object,
// duplicates included. Entries that other field managers added are retained, at the end of the list.
func (f flaw) restoreDuplicates(merged, desired map[string]any) {
	var want []any
	visit(desired, f.path, func(parent map[string]any, field string) { want, _ = parent[field].([]any) })
	visit(merged, f.path, func(parent map[string]any, field string) {
		have, _ := parent[field].([]any)
		parent[field] = slices.Concat(want, f.keys().without(have, want))
	})
}

func (f flaw) keys() listKeys {
	var names listKeys
	for _, m := range keyPattern.FindAllStringSubmatch(f.duplicate, -1) {
		names = append(names, m[1])
	}
	return names
}

// visit walks the tree below node, and calls `found` for each field that matches the path. Field names may contain
// dots, so the path is matched against the tree instead of being split.
func visit(node any, path string, found func(parent map[string]any, field string)) {
	switch n := node.(type) {
	case map[string]any:
		for field, child := range n {
			if rest, ok := strings.CutPrefix(path, "."+field); ok && rest == "" {
				found(n, field)
			} else if ok {
				visit(child, rest, found)
			}
		}
	case []any:
		selector := selectorPattern.FindString(path)
		for i, entry := range n {
			if selects(selector, i, entry) {
				visit(entry, path[len(selector):], found)
			}
		}
	}
}

// selects reports whether a selector such as [2] or [name="web"] matches entry i of a list.
func selects(selector string, i int, entry any) bool {
	keys := keyPattern.FindAllStringSubmatch(selector, -1)
	for _, m := range keys {
		if v := keyField(entry, m[1]); m[2] != v && m[2] != strconv.Quote(v) {
			return false
		}
	}
	return len(keys) > 0 || selector == fmt.Sprintf("[%d]", i)
}
