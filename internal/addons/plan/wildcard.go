package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
)

// This file expands the * of an ignoreDifferences pointer.

// expansion is the result of expanding the pointers of one object.
type expansion struct {
	// fields retain their live values.
	fields []pointer
	// lists is Item.Lists.
	lists map[string]Pairing
}

func (s *session) expandRules(t *target) expansion {
	x := expansion{lists: map[string]Pairing{}}

	for _, p := range s.ignoreRulePointers(t) {
		s.expand(t, p, 0, &x)
	}

	return x
}

// expand replaces each * from the given segment on with every key of a map, or every index of a list.
func (s *session) expand(t *target, p pointer, from int, x *expansion) {
	i := from + slices.Index(p[from:], "*")
	if i < from {
		x.fields = append(x.fields, p)
		return
	}

	// Resolving an index shows where the list is, and whether its items have keys.
	first, _ := s.resolveIndexes(t, slices.Concat(p[:i], pointer{"0"}), t.Object.Object)
	liveObject := cmp.Or(t.live, t.Unstructured).Object
	rendered, _ := first[:i].get(t.Object.Object)
	live, _ := first[:i].get(liveObject)

	var segments []string

	switch {
	case shape(rendered) != shapeList && shape(live) != shapeList:
		// Fairlead must still be able to write its ownership marks.
		segments = keysOf(mapAt(normalize(t.Object.Object, nil), first[:i]), mapAt(normalize(liveObject, nil), first[:i]))
	case shape(live) != shapeList:
	case !isIndex(first[i]):
		for index := range max(size(rendered), size(live)) {
			segments = append(segments, strconv.Itoa(index))
		}
	case i == len(p)-1:
		// Items without keys cannot be retained one by one, because their indexes shift.
		x.fields = append(x.fields, p[:i])
	default:
		list := keylessList{at: first[:i], ignored: s.ignoredBelow(t, p[:i])}
		pairing := s.pair(t, list, p[:i].String())
		x.lists[p[:i].String()] = pairing
		segments = list.retainedIndexes(pairing, t.Object.Object, liveObject)

		if pairing == LeftAlone {
			x.fields = append(x.fields, p[:i])
		}
	}

	for _, segment := range segments {
		s.expand(t, slices.Concat(p[:i], pointer{segment}, p[i+1:]), i+1, x)
	}
}

func mapAt(object map[string]any, p pointer) map[string]any {
	node, _ := p.get(object)
	fields, _ := node.(map[string]any)

	return fields
}

// ignoredBelow returns the pointers that select parts of a list, relative to that list. One is empty if the whole list is
// ignored.
func (s *session) ignoredBelow(t *target, list pointer) (below []pointer) {
	for _, p := range s.ignoreRulePointers(t) {
		if n := min(len(p), len(list)); slices.EqualFunc(p[:n], list[:n], covers) {
			below = append(below, p[n:])
		}
	}

	return below
}

func covers(segment, key string) bool { return segment == "*" || segment == key }

// loadDefaults sets t.defaulted if a list seems to have changed ignored values. They may only be the API server's
// defaults, such as the weight 1 of a route that the source gives none.
func (s *session) loadDefaults(ctx context.Context, t *target) {
	if t.reviewed != nil || s.listsWith(t, LosesValues)+s.listsWith(t, LeftAlone) == "" {
		return
	}

	options := metav1.ApplyOptions{FieldManager: addons.FieldManager, Force: true, DryRun: []string{metav1.DryRunAll}}

	// After an error, the defaults count as changes, which loses nothing.
	for _, written := range s.appliedManifests(t) {
		if result, err := t.resource.Apply(ctx, t.id.Name, &unstructured.Unstructured{Object: written}, options); err == nil {
			t.defaulted = append(t.defaulted, result.Object)
		}
	}
}

// listsWith names the lists of t that have the given pairing.
func (s *session) listsWith(t *target, pairing Pairing) string {
	lists := s.expandRules(t).lists
	maps.DeleteFunc(lists, func(_ string, p Pairing) bool { return p != pairing })

	return s.mask.Leaf(strings.Join(slices.Sorted(maps.Keys(lists)), ", "))
}

// lostValues returns the finding for the ignored values that writing t would reset, if there are any.
func (s *session) lostValues(t *target) []harmgate.Finding {
	lists := s.listsWith(t, LosesValues)
	if lists == "" {
		return nil
	}

	return []harmgate.Finding{{
		Kind:  harmgate.LostIgnoredValue,
		Place: t.id.String() + " " + lists,
		Message: fmt.Sprintf("%s: the items of %s cannot be paired with the live ones, so the values that ignoreDifferences retains there would be reset; "+
			"copy the live values into the source, or approve to apply the source's values", t.id, lists),
	}}
}

// leftAloneWarning names the lists that a sync of t does not write, or returns "".
func (s *session) leftAloneWarning(t *target) string {
	lists := s.listsWith(t, LeftAlone)
	if lists == "" || t.Shared {
		return ""
	}

	return lists + " is left as it is: its items cannot be paired with the source's, and it has changed values that ignoreDifferences retains " +
		"(give it the same items in the source and in the cluster, or ignore the whole list)"
}
