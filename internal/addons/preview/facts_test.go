package preview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

func id(kind, name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Kind: kind}, Namespace: "shop", Name: name}
}

// items returns n items with one-letter names, starting at from.
func items(action plan.Action, from rune, n int) []plan.Item {
	var out []plan.Item
	for i := range n {
		out = append(out, plan.Item{ID: id("ConfigMap", string(from+rune(i))), Action: action, UID: "u"})
	}
	return out
}

func inventory(kind string, n int) storage.Inventory {
	var out storage.Inventory
	for i := range n {
		out = append(out, plan.Owned{ID: id(kind, fmt.Sprint(i)), UID: "u"})
	}
	return out
}

func TestFacts(t *testing.T) {
	foreign := plan.Item{ID: id("Secret", "s"), Action: plan.Unchanged, Unmarked: true, Blocked: "it belongs to the add-on other"}
	for name, c := range map[string]struct {
		items    []plan.Item
		previous storage.Inventory
		rendered source.Rendered
		want     Facts
	}{
		"nothing to do": {
			items: append(items(plan.Unchanged, 'a', 2), items(plan.Keep, 'c', 1)...),
		},
		"an undecided prune is a warning": {
			items:    []plan.Item{{ID: id("Secret", "s"), Action: plan.Keep, Undecided: true, Note: "the add-on b may take it over"}},
			rendered: source.Rendered{Warning: "not read: a"},
			want:     Facts{Warning: "Secret shop/s is not deleted yet: the add-on b may take it over; not read: a"},
		},
		"objects without the label are written": {
			items: []plan.Item{{ID: id("Secret", "s"), Action: plan.Unchanged, Unmarked: true}},
			want:  Facts{Writes: 1, Summary: "mark Secret shop/s"},
		},
		"another add-on's objects are not written": {
			items: []plan.Item{foreign},
			want:  Facts{Blocked: "Secret shop/s: it belongs to the add-on other"},
		},
		"a removal of more than half": {
			items: items(plan.Prune, 'a', 3), previous: inventory("ConfigMap", 5),
			want: Facts{
				Writes: 3, Summary: "prune ConfigMap shop/a, prune ConfigMap shop/b, prune ConfigMap shop/c",
				Mass: "a sync would delete 3 of 5 objects: approve the plan if this is intended, or fix the source",
			},
		},
		"a removal of half": {
			items: items(plan.Prune, 'a', 3), previous: inventory("ConfigMap", 6),
			want: Facts{Writes: 3, Summary: "prune ConfigMap shop/a, prune ConfigMap shop/b, prune ConfigMap shop/c"},
		},
		"a small removal": {
			items: items(plan.Prune, 'a', 2), previous: inventory("ConfigMap", 2),
			want: Facts{Writes: 2, Summary: "prune ConfigMap shop/a, prune ConfigMap shop/b"},
		},
		"kinds that are never deleted do not count": {
			items: items(plan.Prune, 'a', 3), previous: append(inventory("ConfigMap", 5), inventory("PersistentVolumeClaim", 9)...),
			want: Facts{
				Writes: 3, Summary: "prune ConfigMap shop/a, prune ConfigMap shop/b, prune ConfigMap shop/c",
				Mass: "a sync would delete 3 of 5 objects: approve the plan if this is intended, or fix the source",
			},
		},
		"a secret in a warning": {
			rendered: source.Rendered{Warning: "it has c4nary-c4nary", Partial: "x is unknown"},
			want:     Facts{Warning: "it has <secret>; x is unknown"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := factsOf(&plan.Plan{Items: c.items}, c.previous, c.rendered, mask.New([][]byte{[]byte("c4nary-c4nary")}))
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("facts (-want +got):\n%s", diff)
			}
		})
	}
}

func TestFactsAreBounded(t *testing.T) {
	var all []plan.Item
	for i := range 2000 {
		name := strings.Repeat("n", 200) + fmt.Sprint(i)
		all = append(all, plan.Item{ID: id("ConfigMap", name), Action: plan.Update, Adopts: true, Blocked: strings.Repeat("b", 5000)})
	}
	f := factsOf(&plan.Plan{Items: all}, nil, source.Rendered{Warning: strings.Repeat("w", 9000)}, mask.Mask{})
	for name, text := range map[string]string{"summary": f.Summary, "blocked": f.Blocked, "adopts": f.Adopts, "warning": f.Warning} {
		if len(text) > 1100 || text == "" {
			t.Errorf("the %s has %d bytes", name, len(text))
		}
	}
	if !strings.HasSuffix(f.Summary, " and 1998 more") || len(f.Summary) > maxSummary {
		t.Errorf("the summary is %q", f.Summary)
	}
}

func TestInventories(t *testing.T) {
	p := &plan.Plan{Items: []plan.Item{
		{ID: id("ConfigMap", "deleted"), Action: plan.Create}, {ID: id("ConfigMap", "new"), Action: plan.Create},
		{ID: id("ConfigMap", "ours"), Action: plan.Update, UID: "1"},
		{ID: id("ConfigMap", "adoptee"), Action: plan.Update, UID: "2", Adopts: true},
		{ID: id("ConfigMap", "blocked"), Action: plan.Unchanged, UID: "3", Blocked: "no"},
		{ID: id("ConfigMap", "pruned"), Action: plan.Prune, UID: "4"},
		{ID: id("ConfigMap", "stays"), Action: plan.Keep, UID: "5"},
		{ID: id("ConfigMap", "lost"), Action: plan.Keep, UID: "6", Foreign: true},
		{ID: id("Job", "once"), Action: plan.Update, UID: "7", Content: "new"},
	}}
	previous := storage.Inventory{
		{ID: id("ConfigMap", "deleted"), UID: "8"},
		{ID: id("ConfigMap", "lost"), UID: "0"}, {ID: id("ConfigMap", "ours"), UID: "0"},
		{ID: id("ConfigMap", "pruned"), UID: "4"}, {ID: id("ConfigMap", "stays"), UID: "5"},
		{ID: id("Job", "once"), UID: "7", Content: "old"},
	}

	want := storage.Inventory{
		{ID: id("ConfigMap", "adoptee"), New: true}, {ID: id("ConfigMap", "blocked"), New: true}, {ID: id("ConfigMap", "deleted")},
		{ID: id("ConfigMap", "lost"), UID: "0"}, {ID: id("ConfigMap", "new"), New: true}, {ID: id("ConfigMap", "ours"), UID: "1"}, {ID: id("ConfigMap", "pruned"), UID: "4"},
		{ID: id("ConfigMap", "stays"), UID: "5"}, {ID: id("Job", "once"), UID: "7", Content: "old"},
	}
	if diff := cmp.Diff(want, pendingInventory(previous, p, "v2")); diff != "" {
		t.Errorf("inventory before the sync (-want +got):\n%s", diff)
	}

	want = storage.Inventory{
		{ID: id("ConfigMap", "ours"), UID: "9"}, {ID: id("ConfigMap", "stays"), UID: "5", Leftover: true}, {ID: id("Job", "once"), UID: "7", Content: "new"},
	}
	if diff := cmp.Diff(want, InventoryAfter(p, map[manifest.ID]types.UID{id("ConfigMap", "ours"): "9", id("Job", "once"): "7"})); diff != "" {
		t.Errorf("inventory after the sync (-want +got):\n%s", diff)
	}
}
