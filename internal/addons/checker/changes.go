package checker

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/linediff"
	"example.com/fairlead/internal/pkg/text"
)

const random = "<random>"

// maxUnrendered bounds the names of settings and files in a row of a list. The add-on's own section has all of them.
const maxUnrendered = 120

// objects are the objects and hooks of a render, by their identity.
type objects map[string]map[string]any

func objectsOf(a *addon, output source.Output) objects {
	all := objects{}
	tests := map[string]int{}

	for _, o := range output.Set.Objects {
		all[a.idOf(o).String()] = o.DeepCopy().Object
	}

	for _, hook := range output.Set.Hooks {
		id := a.idOf(hook.Object).String()

		// Many charts give a test a random name, so its template identifies it.
		if isChartTest := len(hook.Events) == 0 && !a.placed; isChartTest {
			tests[hook.Source]++
			id = fmt.Sprintf("%s (test hook %d of %s)", hook.GetKind(), tests[hook.Source], hook.Source)
		}

		all[id] = hook.DeepCopy().Object
	}

	return all
}

func objectsAndHooks(set manifest.Set) []manifest.Object {
	all := slices.Clone(set.Objects)
	for _, hook := range set.Hooks {
		all = append(all, hook.Object)
	}

	return all
}

// change is how one add-on differs between two versions of the repository.
type change struct {
	name, title string
	// diff lists the changed settings and SOPS files and the dropped objects, and has a unified diff for each rendered
	// object that differs.
	diff string
	// unrendered names those settings and files.
	unrendered []string
	// clusters names those that get it. It is empty for a repository without clusters.
	clusters string
}

// where returns the clusters as a suffix for the add-on's name.
func (c change) where() string {
	if c.clusters == "" {
		return ""
	}

	return " in " + c.clusters
}

// what returns the changed settings and files as a suffix for a row.
func (c change) what() string {
	if len(c.unrendered) == 0 {
		return ""
	}

	return " (" + text.Head(strings.Join(c.unrendered, ", "), maxUnrendered, "…") + ")"
}

// changes returns the add-ons that differ, sorted by name. It adds warnings to the current add-ons.
func changes(ctx context.Context, previous, current *tree) (all []change) {
	names := map[string]bool{}
	for _, a := range slices.Concat(previous.reportedAddons(), current.reportedAddons()) {
		names[a.Name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if c, differs := current.change(ctx, previous, name); differs {
			all = append(all, c)
		}
	}
	return all
}

// change describes how the named add-on differs from its version in the previous tree.
func (t *tree) change(ctx context.Context, previous *tree, name string) (c change, differs bool) {
	old := previous.find(name)
	a := t.find(name)
	c.name = name

	isNamed := func(f checkout.File) bool { return f.Name == name }

	switch {
	case a == nil && old.Definition == nil && slices.ContainsFunc(t.elsewhere, isNamed):
		// An invalid entry of the clusters file fails even the definitions that never selected the cluster.
		return change{name: name, title: "not selected; whether it was before is unknown, because it is invalid at " + t.Against}, true
	case a == nil:
		c.title = "removed; its objects keep running unless the commit has the trailer Fairlead-Uninstall"
		c.diff = "with the trailer:\n" + t.uninstall(ctx, old)

		return c, true
	case a.Err != nil:
		return change{name: name, title: "not compared, because it fails"}, true
	case a.skipped:
		return c, false
	}

	c.title, c.diff = t.compareObjects(ctx, old, a)
	u := unrenderedChanges(old, a)

	// A chart's unused value still causes an upgrade, and a masked one is equal on both sides of a diff. The inputs are
	// compared too, because a masked value may be random.
	looksEqual := c.title == titleChanged && c.diff+u.text == ""
	if looksEqual && old.output.Unshown != a.output.Unshown && previous.inputsOf(ctx, old) != t.inputsOf(ctx, a) {
		u.add("input", "values", "changed, but they are masked or the rendered objects do not use them")
	}

	c.diff = u.text + c.diff
	c.unrendered = u.names

	return c, c.diff != ""
}

// compareObjects returns no text if the objects of two versions of an add-on are equal. `old` is nil if it was added.
func (t *tree) compareObjects(ctx context.Context, old, a *addon) (title, text string) {
	before := objects{}
	after := objectsOf(a, a.output)
	title = titleAdded

	if old != nil && old.Err != nil {
		title = "shown in full, because it fails at " + t.Against
	} else if old != nil {
		before = objectsOf(old, old.output)
		title = titleChanged

		var retained []string

		text, retained = t.deletions(ctx, old, a)
		// A retained object does not change, so it has no diff.
		maps.DeleteFunc(before, func(id string, _ map[string]any) bool { return slices.Contains(retained, id) })
	}
	if text == "" && reflect.DeepEqual(before, after) {
		return title, ""
	}
	t.hideRandom(ctx, a, before, after)
	a.warnImmutable(before, after)

	return title, text + diff(before, after, t.Renderer.ShowSecrets)
}

// hideRandom renders an add-on again, and masks the values that differ. It spares that render if another cluster's had no
// random values.
func (t *tree) hideRandom(ctx context.Context, a *addon, before, after objects) {
	if t.renders != nil && t.renders.deterministic[a.Name] {
		return
	}

	output, err := t.renderOne(ctx, a)
	if err != nil {
		return
	}

	second := objectsOf(a, output)
	if t.renders != nil {
		t.renders.deterministic[a.Name] = reflect.DeepEqual(after, second)
	}

	for id, again := range second {
		hideRandom(before[id], after[id], again)
	}
}

func diff(before, after objects, showSecrets bool) string {
	ids := maps.Clone(after)
	maps.Copy(ids, before)
	var b strings.Builder
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if strings.HasPrefix(id, "Secret ") && !showSecrets {
			hideSecret(before[id], after[id])
		}
		b.WriteString(linediff.Unified(text.Line(id), text.Line(id), textOf(before[id]), textOf(after[id])))
	}
	return b.String()
}

func textOf(object map[string]any) string {
	if object == nil {
		return ""
	}
	text, _ := yaml.Marshal(object) // cannot fail: object was decoded from YAML
	return string(text)
}

// hideRandom masks randomly generated values in `before` (the old render) and `after` (the new render). `again` is
// a second render of the same input as `after`, so any value that differs between those two is random. A scalar
// cannot be masked in place. If `after` is itself a random scalar, hideRandom returns true and the caller must
// replace it.
func hideRandom(before, after, again any) bool {
	switch now := after.(type) {
	case map[string]any:
		was, _ := before.(map[string]any)
		other, _ := again.(map[string]any)
		for key := range now {
			if hideRandom(was[key], now[key], other[key]) {
				if now[key] = random; was[key] != nil {
					was[key] = random
				}
			}
		}
		return false
	case []any:
		hideRandomItems(before, now, again)
		return false
	}
	return !reflect.DeepEqual(after, again)
}

func hideRandomItems(before any, now []any, again any) {
	was, _ := before.([]any)
	other, _ := again.([]any)
	for i := range min(len(now), len(other)) {
		var old any
		if i < len(was) {
			old = was[i]
		}
		if hideRandom(old, now[i], other[i]) {
			if now[i] = random; old != nil {
				was[i] = random
			}
		}
	}
}

// hideSecret masks the values in both versions of a Secret, so that the diff shows only which keys change.
func hideSecret(before, after map[string]any) {
	for _, field := range []string{"data", "stringData"} {
		was, _ := before[field].(map[string]any)
		now, _ := after[field].(map[string]any)
		for key, value := range now {
			if now[key] = mask.Masked; was[key] != nil && !reflect.DeepEqual(was[key], value) {
				now[key] = mask.Masked + " (changed)"
			}
		}
		for key := range was {
			was[key] = mask.Masked
		}
	}
}
