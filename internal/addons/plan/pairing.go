package plan

import (
	"cmp"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/runtime"
)

// Pairing says how a sync treats a list without keys, in whose items ignoreDifferences selects fields with *.
type Pairing string

// The pairings. They are stored with plans.
const (
	// ByPosition gives each item the ignored values of the live item at its position.
	ByPosition Pairing = "position"
	// FromSource writes the source's values, because nobody has changed the ignored ones.
	FromSource Pairing = "source"
	// LosesValues writes the source's values over changed ones, and needs approval.
	LosesValues Pairing = "lost"
	// LeftAlone retains the whole live list.
	LeftAlone Pairing = "live"
)

// keylessList locates a list without keys in the versions of one object.
type keylessList struct {
	at pointer
	// ignored are relative to the list, so each begins with * or an index.
	ignored []pointer
}

// listItem is an item of a keylessList.
type listItem struct {
	whole any
	// ignored has the path and the value of each ignored field, and rest is the item without those values.
	ignored []any
	rest    any
}

// pair decides how to treat a list, whose key in Item.Lists is name.
func (s *session) pair(t *target, list keylessList, name string) Pairing {
	if t.live == nil || !s.writes(t, list) {
		return ByPosition
	}

	next := list.items(t.Object.Object)
	live := list.items(t.live.Object)

	// A recheck lacks the applied render, so it follows the plan. The item's hash shows whether that still holds.
	if t.reviewed != nil {
		planned := cmp.Or(t.reviewed.Lists[name], ByPosition)
		if planned == ByPosition && len(live) != len(next) {
			return FromSource
		}

		return planned
	}

	var applied [][]listItem
	for _, manifest := range s.appliedManifests(t) {
		applied = append(applied, list.items(manifest))
	}

	if pairsByPosition(applied, live, next) && !hasAddedParent(live, append(applied, next)) {
		return ByPosition
	}

	for _, manifest := range slices.Concat(s.appliedManifests(t), t.defaulted) {
		if hasOnlyValuesOf(live, list.items(manifest), next) {
			return FromSource
		}
	}

	// If the source has not edited the list, writing it would only correct drift.
	differs := func(items []listItem) bool { return !slices.EqualFunc(next, items, isEqual) }
	edited := s.appliedManifest(t) == nil || slices.ContainsFunc(applied, differs)

	if automaticRollback := s.Rollback && !s.RollbackRequested; automaticRollback || !edited {
		return LeftAlone
	}

	return LosesValues
}

// writes reports whether a sync of t may change a list. It does not if the whole list is ignored, or if only others set
// the list and no enclosing one is replaced.
func (s *session) writes(t *target, list keylessList) bool {
	isWhole := func(p pointer) bool { return len(p) == 0 || slices.Equal(p, pointer{"*"}) }
	hasList := func(manifest map[string]any) bool {
		_, ok := list.at.get(manifest)
		return ok
	}
	ours := slices.ContainsFunc(append(s.appliedManifests(t), t.Object.Object), hasList) || list.at.entersKeylessList(t.live.Object)

	return ours && !slices.ContainsFunc(list.ignored, isWhole)
}

// appliedManifests returns the manifests from which the live object may have been written. There are several after an
// unfinished sync. If none is known, as in an adoption, the new manifest stands in.
func (s *session) appliedManifests(t *target) []map[string]any {
	all := slices.DeleteFunc(s.writtenManifests(t), func(m map[string]any) bool { return m == nil })
	if s.Applied || len(all) == 0 {
		return []map[string]any{t.Object.Object}
	}

	return all
}

// pairsByPosition reports whether the lists have one length, and no item has moved.
func pairsByPosition(applied [][]listItem, live, next []listItem) bool {
	differs := func(items []listItem) bool { return len(items) != len(next) || hasMoved(next, items, isEqual) }
	if len(live) != len(next) || slices.ContainsFunc(applied, differs) {
		return false
	}

	// A controller may have reordered the live list, or a rollback may have left it in the order of another release.
	return slices.ContainsFunc(append(applied, next), func(items []listItem) bool { return !hasMoved(live, items, hasOtherFields) })
}

// hasAddedParent reports whether an ignored value is in a map that someone has added to a live item. Writing the item would
// drop that map, and the value alone may not be valid. The lists must have one length.
func hasAddedParent(live []listItem, written [][]listItem) bool {
	for i, item := range live {
		for field := range slices.Chunk(item.ignored, 2) {
			path, _ := field[0].(string)
			p := parsePointer(path)

			hasParent := func(items []listItem) bool {
				_, ok := p[:len(p)-1].get(items[i].whole)
				return ok
			}

			// A nested list has its own pairing.
			if len(p) > 1 && !slices.ContainsFunc(p, isIndex) && !slices.ContainsFunc(written, hasParent) {
				return true
			}
		}
	}

	return false
}

// retainedIndexes returns the positions at which the rendered items get the ignored values of the live ones.
func (l keylessList) retainedIndexes(pairing Pairing, rendered, live map[string]any) (indexes []string) {
	have := l.items(live)

	for i, item := range l.items(rendered) {
		// An item that is live already has nothing to retain. Ignoring its fields all the same gives the plan the
		// hash that it has in release 0.12.0.
		isLive := pairing == FromSource && i < len(have) && contains(have[i].whole, item.whole)

		if pairing == ByPosition || isLive {
			indexes = append(indexes, strconv.Itoa(i))
		}
	}

	return indexes
}

func (l keylessList) items(object map[string]any) []listItem {
	node, _ := l.at.get(object)
	entries, _ := node.([]any)
	items := make([]listItem, len(entries))

	for i, entry := range entries {
		item := &items[i]
		item.whole = entry
		item.rest = runtime.DeepCopyJSONValue(entry)

		for _, p := range l.ignored {
			if len(p) > 0 && covers(p[0], strconv.Itoa(i)) {
				item.rest = item.extract(item.rest, p[1:], "")
			}
		}
	}

	return items
}

// extract moves the values that p selects from node to i.ignored, and returns what remains. path is that of node.
func (i *listItem) extract(node any, p pointer, path string) any {
	if len(p) == 0 {
		i.ignored = append(i.ignored, path, node)
		return ""
	}

	switch node := node.(type) {
	case map[string]any:
		for _, key := range keysOf(node, nil) {
			if covers(p[0], key) {
				node[key] = i.extract(node[key], p[1:], path+"/"+pointerEscapes.Replace(key))
			}
		}
	case []any:
		for k := range node {
			if index := strconv.Itoa(k); covers(p[0], index) {
				node[k] = i.extract(node[k], p[1:], path+"/"+index)
			}
		}
	}

	return node
}

// hasMoved reports whether an item differs from the written one at its position, and is the same as another.
func hasMoved(items, written []listItem, same func(item, written listItem) bool) bool {
	for i, item := range items {
		isItem := func(other listItem) bool { return same(item, other) }
		if !isItem(written[i]) && slices.ContainsFunc(written, isItem) {
			return true
		}
	}

	return false
}

// hasOnlyValuesOf reports whether each ignored value of the live list is the applied one, or is in the next list too.
// Others may have moved or removed whole items, or added items without an ignored field.
func hasOnlyValuesOf(live, applied, next []listItem) bool {
	for i, item := range live {
		isItem := func(other listItem) bool {
			return hasOtherFields(item, other) && sameValue(item.ignored, other.ignored)
		}
		inPlace := i < len(applied) && len(live) >= len(applied) && sameValue(item.ignored, applied[i].ignored)
		known := slices.ContainsFunc(slices.Concat(applied, next), isItem)
		added := len(live) > len(applied) && len(item.ignored) == 0

		if !inPlace && !known && !added {
			return false
		}
	}

	return true
}

func isEqual(a, b listItem) bool { return sameValue(a.whole, b.whole) }

func hasOtherFields(live, written listItem) bool { return contains(live.rest, written.rest) }

// contains reports whether live has every field of rendered. It may have more, such as defaults.
func contains(live, rendered any) bool {
	return sameValue(live, overlay(runtime.DeepCopyJSONValue(live), rendered))
}
