package plan

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
)

// This file expands the * of an ignoreDifferences pointer. In a list without keys, it must pair each rendered item with a
// live one, because a commit may move an item.

// expansion has the fields that the ignoreDifferences pointers of one object select.
type expansion struct {
	// inPlace has those at the same position in the render and in the live object, and moved has the others.
	inPlace []pointer
	moved   []location
	// lost has live values that differ from the applied ones, and whose item may be one that could not be paired.
	lost []pointer
	// successors is Item.Successors.
	successors map[string][]int
}

// An applied item that the render no longer has is edited, or else replaced by an unrelated one.
const (
	itemEdited   = -1
	itemReplaced = -2
)

// location is the position of one field in the render and in the live object.
type location struct{ rendered, live pointer }

func (s *session) expandRules(t *target) (x expansion) {
	for _, p := range s.ignoreRulePointers(t) {
		s.expand(t, location{p, p}, 0, &x)
	}

	return x
}

// expand replaces each * from the given segment on that stands in a list with the index of every item. In a map, * is a key.
func (s *session) expand(t *target, at location, from int, x *expansion) {
	p := at.rendered

	i := from + slices.Index(p[from:], "*")
	if i < from {
		x.add(at)
		return
	}

	// Resolving an index shows where the list is, and whether its items have keys.
	first, _ := s.resolveIndexes(t, slices.Concat(p[:i], pointer{"0"}), t.Object.Object)
	firstLive, _ := s.resolveIndexes(t, slices.Concat(at.live[:i], pointer{"0"}), t.Object.Object)
	isKeyed := !isIndex(first[i])
	rendered, _ := first[:i].get(t.Object.Object)
	live, _ := firstLive[:i].get(cmp.Or(t.live, t.Unstructured).Object)

	withIndexes := func(inRender, inLive int) location {
		return location{slices.Concat(p[:i], pointer{strconv.Itoa(inRender)}, p[i+1:]), slices.Concat(at.live[:i], pointer{strconv.Itoa(inLive)}, p[i+1:])}
	}

	switch {
	case shape(rendered) != shapeList && shape(live) != shapeList:
		s.expand(t, at, i+1, x)
	case shape(live) != shapeList:
	case isKeyed:
		for index := range max(size(rendered), size(live)) {
			s.expand(t, withIndexes(index, index), i+1, x)
		}
	case i == len(p)-1:
		// Items without keys cannot be retained one by one, because their indexes shift.
		x.add(location{p[:i], at.live[:i]})
	default:
		lists := keylessLists{field: p[i+1], ignored: s.ignoredItemFields(t, p[:i]), rendered: itemsOf(rendered), live: itemsOf(live)}
		key := p[:i+2].String()

		// A recheck lacks the applied render, and must still pair the items as the plan did.
		if before, ok := s.before[t.id]; ok {
			applied, _ := firstLive[:i].get(before.Object)
			lists.applied = itemsOf(applied)
			lists.successors = lists.findSuccessors()
			x.noteSuccessors(key, lists.successors)
		} else if t.reviewed != nil {
			lists.successors = t.reviewed.Successors[key]
		}

		pairs := lists.pair()
		for index, inLive := range pairs {
			if inLive >= 0 {
				s.expand(t, withIndexes(index, inLive), i+1, x)
			}
		}

		for _, inLive := range lists.lost(pairs) {
			x.lost = append(x.lost, withIndexes(inLive, inLive).live[:i+2])
		}
	}
}

// ignoredItemFields returns the fields of a list's items that any pointer selects, in whole or in part.
func (s *session) ignoredItemFields(t *target, list pointer) (fields []string) {
	covers := func(segment, name string) bool { return segment == name || segment == "*" }

	for _, p := range s.ignoreRulePointers(t) {
		if len(p) > len(list)+1 && slices.EqualFunc(p[:len(list)], list, covers) {
			fields = append(fields, p[len(list)+1])
		}
	}

	return fields
}

func (x *expansion) add(at location) {
	if slices.Equal(at.rendered, at.live) {
		x.inPlace = append(x.inPlace, at.rendered)
	} else {
		x.moved = append(x.moved, at)
	}
}

func (x *expansion) noteSuccessors(key string, successors []int) {
	if x.successors == nil {
		x.successors = map[string][]int{}
	}

	x.successors[key] = successors
}

// retainMovedValues copies the ignored values of the items that have moved from live to out.
func (s *session) retainMovedValues(t *target, live, out map[string]any) {
	for _, at := range s.expandRules(t).moved {
		from, _ := s.resolveIndexes(t, at.live, t.Object.Object)
		to, _ := s.resolveIndexes(t, at.rendered, t.Object.Object)

		if value, has := from.get(live); has {
			to.set(out, value)
		} else {
			to.remove(out)
		}
	}
}

// keylessLists has three versions of a list whose items have an ignored field. applied is nil before the first sync, and
// during a recheck.
type keylessLists struct {
	field string
	// ignored has field, and the fields that other pointers select.
	ignored                 []string
	rendered, applied, live []map[string]any
	// successors has, for each applied item, the index of the equal rendered one, itemEdited or itemReplaced.
	successors []int
}

func itemsOf(list any) (items []map[string]any) {
	entries, _ := list.([]any)
	for _, entry := range entries {
		item, _ := entry.(map[string]any)
		items = append(items, item)
	}

	return items
}

func (l keylessLists) findSuccessors() (successors []int) {
	for k, item := range l.applied {
		equals := func(other map[string]any) bool { return reflect.DeepEqual(item, other) }
		index := slices.IndexFunc(l.rendered, equals)

		switch {
		case k >= len(l.rendered):
		case equals(l.rendered[k]):
			index = k
		case index >= 0:
		case reflect.DeepEqual(item[l.field], l.rendered[k][l.field]), countCommonFields(item, l.rendered[k]) > 0:
			index = itemEdited
		default:
			index = itemReplaced
		}

		successors = append(successors, index)
	}

	return successors
}

func countCommonFields(a, b map[string]any) (n int) {
	for key, value := range a {
		if sameValue(value, b[key]) {
			n++
		}
	}

	return n
}

// pair returns, for each rendered item, the index of the same item in the live list, or -1.
func (l keylessLists) pair() []int {
	pairs := slices.Repeat([]int{-1}, len(l.rendered))

	// An unfinished sync may have moved the items already, and a second move would exchange their values.
	mustMove := l.appliedOrderLead() > 0

	// The strongest evidence comes first, and each live item is used once.
	for _, isSame := range []func(i, k int) bool{
		func(i, k int) bool { return i == k && l.isUnchanged(i, k) },
		func(i, k int) bool { return mustMove && l.isUnchanged(i, k) },
		func(i, k int) bool { return i == k && l.matches(i, k) },
		func(i, k int) bool { return l.matches(i, k) && l.isIdentifiable(i) },
		func(i, k int) bool { return i == k && l.isEditedInPlace(i) },
	} {
		for i := range pairs {
			for k := range l.live {
				if pairs[i] < 0 && !slices.Contains(pairs, k) && isSame(i, k) {
					pairs[i] = k
				}
			}
		}
	}

	return pairs
}

// appliedOrderLead returns how many more fields of the moved items the live list has at their applied positions than at
// their rendered ones. It is negative once the render is written, and 0 if the live list does not show its order.
func (l keylessLists) appliedOrderLead() (lead int) {
	if len(l.live) != len(l.rendered) || len(l.live) != len(l.successors) {
		return 1 // the length shows which list is live
	}

	for k, i := range l.successors {
		if i >= 0 {
			lead += countCommonFields(l.rendered[i], l.live[k]) - countCommonFields(l.rendered[k], l.live[k])
		}
	}

	return lead
}

// matches reports whether live item k has the fields of rendered item i, apart from the ignored one.
func (l keylessLists) matches(i, k int) bool { return hasFields(l.live[k], l.rendered[i], l.field) }

func hasFields(item, fields map[string]any, except ...string) bool {
	return !slices.ContainsFunc(keysOf(fields, nil), func(key string) bool { return !slices.Contains(except, key) && !sameValue(fields[key], item[key]) })
}

func (l keylessLists) countMatches(i int) (n int) {
	for k := range l.live {
		if l.matches(i, k) {
			n++
		}
	}

	return n
}

// isIdentifiable reports whether exactly one live item has those fields of rendered item i that no pointer ignores. An
// ignored field shows no move: a controller may exchange the weights of two routes without reordering them.
func (l keylessLists) isIdentifiable(i int) bool {
	differs := func(item map[string]any) bool { return !hasFields(item, l.rendered[i], l.ignored...) }
	return len(slices.DeleteFunc(slices.Clone(l.live), differs)) == 1
}

// isUnchanged reports whether rendered item i was applied at the position of live item k. That tells items apart which
// differ only in the ignored field. Another ignored field may keep the item from matching.
func (l keylessLists) isUnchanged(i, k int) bool {
	return len(l.successors) == len(l.live) && l.successors[k] == i && (l.matches(i, k) || l.countMatches(i) == 0)
}

// isEditedInPlace reports whether an item that matches no live one is an edit of the one at its position. It is another
// item if the source has changed all of its fields.
func (l keylessLists) isEditedInPlace(i int) bool {
	replaced := i < len(l.successors) && l.successors[i] == itemReplaced
	return len(l.rendered) == len(l.live) && l.countMatches(i) == 0 && !replaced
}

// lost returns the live items that have a value of their own, which their rendered item may not get. If every rendered
// item is paired, a live one that is left over has simply been removed.
func (l keylessLists) lost(pairs []int) (indexes []int) {
	if l.applied == nil || len(l.applied) != len(l.live) {
		return nil
	}

	orderUnknown := l.appliedOrderLead() == 0

	for k, i := range l.successors {
		unpaired := slices.Contains(pairs, -1) && !slices.Contains(pairs, k)
		leftBehind := orderUnknown && i >= 0 && i != k && pairs[i] != k

		if (unpaired || leftBehind) && !sameValue(l.applied[k][l.field], l.live[k][l.field]) {
			indexes = append(indexes, k)
		}
	}

	return indexes
}
