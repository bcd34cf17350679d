package plan

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// UnmatchedRules returns a warning for each ignoreDifferences rule that selects none of objects.
func UnmatchedRules(rules []addons.IgnoredDifference, objects []manifest.Object) []string {
	var out []string
	for i, rule := range rules {
		selected := func(o manifest.Object) bool { return ruleMatches(rule, o.ID()) }
		if slices.ContainsFunc(objects, selected) {
			continue
		}
		warning := fmt.Sprintf("spec.ignoreDifferences[%d] (kind %s) matches no object", i, rule.Kind)
		rule.Group = "*"
		if j := slices.IndexFunc(objects, selected); j >= 0 {
			warning += fmt.Sprintf(": set group to %q", objects[j].ID().Group)
		}
		out = append(out, warning)
	}
	return out
}

func ruleMatches(i addons.IgnoredDifference, id manifest.ID) bool {
	same := func(want, have string) bool { return want == "*" || want == have }
	return same(i.Group, id.Group) && same(i.Kind, id.Kind) &&
		(i.Namespace == "" || same(i.Namespace, id.Namespace)) && (i.Name == "" || same(i.Name, id.Name))
}

// ignored returns JSON pointers to the fields of t that a sync must leave at their live values.
func (s *session) ignored(t *target) []pointer {
	return s.resolved(t, s.expandRules(t).fields)
}

// resolved returns the pointers of rules and the delegated fields, with their list indexes resolved.
func (s *session) resolved(t *target, rules []pointer) []pointer {
	var out []pointer
	for _, p := range append(rules, s.delegatedFields(t)...) {
		if p, ok := s.resolveIndexes(t, p, t.Object.Object); ok {
			out = append(out, p)
		}
	}
	return out
}

func (s *session) ignoreRulePointers(t *target) []pointer {
	var out []pointer
	for _, i := range s.Ignore {
		if ruleMatches(i, t.id) {
			for _, text := range i.JSONPointers {
				out = append(out, parsePointer(text))
			}
		}
	}
	return out
}

// resolveIndexes replaces each list index in p with a key, such as [name="web"], so that p finds the same entry
// even if the live list has another order. The key comes from the entry at that index in the rendered object. If
// the rendered list is too short, it comes from the live list. Indexes into lists without merge keys are left
// alone.
//
// The boolean result reports whether the field at p should be preserved. It is false in two cases:
//   - The index is past the end of the rendered list, but selects a rendered entry in the live list. Such an index
//     is meant for an entry that only the live list has, such as an injected sidecar.
//   - The entry is missing from the live list, so there is no live value to preserve.
//
// A missing entry still returns true if p points at the whole entry and this render was already applied
// (s.Applied). Someone has deleted that entry, and it must stay deleted.
func (s *session) resolveIndexes(t *target, p pointer, rendered map[string]any) (pointer, bool) {
	if t.live == nil || !slices.ContainsFunc(p, isIndex) {
		return p, true
	}
	p = slices.Clone(p)

	fields := allFields(t.live)
	for i := range p {
		keys := keysIn(fields)
		if len(keys) == 0 || !isIndex(p[i]) {
			fields = fields.WithPrefix(fieldpath.FieldNameElement(p[i]))
			continue
		}
		entry, isRendered := p[:i+1].get(rendered)
		if !isRendered { // the index may refer to an entry that only the live list has, such as a sidecar
			entry, _ = p[:i+1].get(t.live.Object)
		}
		p[i] = selectorOf(entry, keys)
		_, keyRendered := p[:i+1].get(rendered)
		if _, exists := p[:i+1].get(t.live.Object); !exists || keyRendered != isRendered {
			// An ignored entry that was deleted after it was applied must not be restored.
			return p, !exists && s.Applied && i == len(p)-1
		}
		fields = fieldsBelow(fields, entry)
	}
	return p, true
}

// keysIn returns the key fields of a list, given the managed fields below it.
func keysIn(fields *fieldpath.Set) (keys listKeys) {
	for path := range fields.All() {
		if keys == nil && path[0].Key != nil {
			for _, field := range *path[0].Key {
				keys = append(keys, field.Name)
			}
		}
	}
	return keys
}

func fieldsBelow(list *fieldpath.Set, entry any) *fieldpath.Set {
	for _, path := range pathsOf(list) {
		if isElement(entry, path[0]) {
			return list.WithPrefix(path[0])
		}
	}
	return fieldpath.NewSet()
}

// movedRules returns a warning for each ignoreDifferences pointer whose list index now selects a different
// entry than it did in the applied render.
func (s *session) movedRules(t *target) []string {
	before, ok := s.before[t.id]
	if !ok {
		return nil
	}

	var out []string

	for _, p := range s.ignoreRulePointers(t) {
		was, preserved := s.resolveIndexes(t, p, before.Object)
		if now, _ := s.resolveIndexes(t, p, t.Object.Object); preserved && !reflect.DeepEqual(was, now) {
			out = append(out, fmt.Sprintf("ignoreDifferences pointer %s now names another list entry, so %s is no longer preserved", p, was))
		}
	}
	return out
}

func isIndex(segment string) bool {
	_, err := strconv.Atoi(segment)
	return err == nil
}

func (p pointer) String() string { return "/" + strings.Join(p, "/") }
