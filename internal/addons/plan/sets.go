package plan

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/pkg/linediff"
)

// CompareSets returns an Item for each object and hook that differs between two renders. Its Action is Create, Update
// or Prune, and its Diff is masked like a plan's. The diffs lead from older to newer, or back if `back` is set.
func CompareSets(older, newer manifest.Set, back bool, secrets [][]byte) (items []Item) {
	before, after := contentsOf(older), contentsOf(newer)
	all := maps.Clone(before)
	maps.Copy(all, after)
	both := manifest.Set{
		Objects: slices.Concat(older.Objects, newer.Objects), Hooks: slices.Concat(older.Hooks, newer.Hooks),
		Sensitive: slices.Concat(older.Sensitive, newer.Sensitive),
	}
	m := masker{mask.ForSet(both, secrets)}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		item, from, to := all[key].item, before[key].fields, after[key].fields
		if reflect.DeepEqual(from, to) {
			continue
		}
		// Mask in the order of time. A secret in the newer render then also hides the value that it replaced.
		from, to = m.objects(item.ID.GroupKind, from, to, before[key].Object, after[key].Object)
		if back {
			from, to = to, from
		}
		if from == nil {
			item.Action = Create
		} else if to == nil {
			item.Action = Prune
		}

		item.Diff = linediff.Unified("from", "to", toYAML(from), toYAML(to))
		items = append(items, item)
	}
	return items
}

// content is an object or hook of a render.
type content struct {
	manifest.Object

	item   Item
	fields map[string]any
}

// contentsOf indexes a render. A hook's key has its events, because hooks for different events may share a name.
func contentsOf(set manifest.Set) map[string]content {
	all := map[string]content{}
	add := func(o manifest.Object, note string) {
		item := Item{ID: o.ID(), Version: o.GroupVersionKind().Version, Action: Update, Note: note}
		item.ID.Name = cmp.Or(item.ID.Name, o.GetGenerateName())
		key := item.ID.String() + " " + note
		for all[key].fields != nil { // hooks may also share a generateName
			key += "+"
		}
		all[key] = content{o, item, normalize(o.Object, nil)}
	}
	for _, o := range set.Objects {
		add(o, "")
	}
	for _, h := range set.Hooks {
		add(h.Object, fmt.Sprint("hook ", h.Events))
	}
	return all
}
