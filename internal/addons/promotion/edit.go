package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// edit is a rendered value that a change brings. The Digest of a removal is absent(name).
type edit struct {
	Field

	// theirs is the digest that the value would have in the followed cluster.
	theirs Digest
	// explained is true for a whole text or list whose changed entries say all that there is to say about its change.
	explained bool
}

// absent returns the value of a field that a render lacks.
func absent(name uint32) Digest { return Digest(name)<<32 | 0xffffffff }

// completed returns content with the value absent for each of the names that it lacks.
func completed(content Content, names Names) Content {
	out := content.Clone()
	for name := range names.Difference(namesOf(content)) {
		out.Insert(absent(name))
	}

	return out
}

// editsOf lists a change's edits by kind and name. Replacing a value is one edit, not also the removal of the old value.
func editsOf(change Rendering) (edits []edit) {
	running := digestsOf(change.Running)
	proposed := digestsOf(change.Proposed)
	common := running.Intersection(proposed)
	names := namesOf(proposed)
	replaced := map[uint32][]Digest{}

	for _, f := range change.Running {
		name := f.Digest.name()
		if !common.Has(f.Digest) {
			replaced[name] = f.Entries
		}

		if !names.Has(name) && f.Kind != NameField {
			f.Name = "a removal of " + f.Name
			f.Digest = absent(name)
			edits = append(edits, edit{Field: f, explained: explains(f.Entries, nil, common)})
		}
	}

	for _, f := range change.Proposed {
		if !common.Has(f.Digest) && f.Kind != NameField {
			edits = append(edits, edit{Field: f, explained: explains(replaced[f.Digest.name()], f.Entries, common)})
		}
	}

	slices.SortFunc(edits, func(a, b edit) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name), cmp.Compare(a.Digest, b.Digest))
	})

	return edits
}

// those returns the edits that satisfy a condition.
func those(edits []edit, is func(edit) bool) []edit {
	return slices.DeleteFunc(slices.Clone(edits), func(e edit) bool { return !is(e) })
}

// fieldNames names the fields of the first few edits.
func fieldNames(edits []edit) string {
	var names []string
	for _, e := range edits {
		names = append(names, e.Name)
	}

	return firstNames(names)
}

func firstNames(all []string) string {
	const shown = 3

	var names []string

	seen := sets.New[string]()
	for _, name := range all {
		if !seen.Has(name) {
			seen.Insert(name)
			names = append(names, name)
		}
	}

	if len(names) > shown {
		names = append(names[:shown], fmt.Sprintf("and %d more", len(names)-shown))
	}

	return strings.Join(names, ", ")
}

func digestsOf(fields []Field) Content {
	content := Content{}
	for _, f := range fields {
		content.Insert(f.Digest)
	}

	return content
}

// explains reports whether two texts or lists differ only in entries that their names identify. Each of those is an
// edit of its own. A repeated name, such as that of "enabled = true", does not say which entry changed, and a moved
// entry is not an edit at all. common has the digests that both renders have.
func explains(before, after []Digest, common Content) bool {
	return !slices.Equal(before, after) && slices.Equal(outline(before, after, common), outline(after, before, common))
}

// outline returns entries without the differences from others that a name identifies.
func outline(entries, others []Digest, common Content) (out []Digest) {
	count := map[uint32]int{}
	for _, d := range entries {
		count[d.name()]++
	}
	unchanged := sets.New(others...)
	otherNames := namesOf(unchanged)

	for _, d := range entries {
		switch {
		case unchanged.Has(d), common.Has(d), count[d.name()] > 1:
			out = append(out, d)
		case otherNames.Has(d.name()): // a new value must remain in the place of the old one
			out = append(out, Digest(d.name()))
		}
	}

	return out
}
