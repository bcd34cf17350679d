package promotion

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// edit is one difference between the running and the proposed content. Its digest is as the followed cluster has it.
type edit struct {
	Field

	removes bool
	// isInput is true for an edit of the sources, and false for one of the render.
	isInput bool
	// replaces is the field that a TagField replaces, if its image remains the same.
	replaces Field
	// ranHere is true if this cluster has run content with the edit.
	ranHere bool
	// explained is true for a whole text or list whose changed entries say all that there is to say about its change.
	explained bool
	// counterpart is set only for an edit of the sources.
	counterpart counterpart
}

func (e edit) in(content Content) bool { return content.Has(e.Digest) != e.removes }

// returns reports whether the edit sets a value that this cluster has run.
func (e edit) returns() bool { return e.ranHere && !e.removes }

// editsOf lists a change's edits by kind and name. Replacing a value is one edit, not also the removal of the old value.
func editsOf(change Rendering) (edits []edit) {
	removed := onlyIn(change.Running, change.Proposed)
	common := digestsOf(change.Running).Intersection(digestsOf(change.Proposed))
	set := sets.New[uint32]()

	for _, f := range onlyIn(change.Proposed, change.Running) {
		var old Field

		replaced := func(old Field) bool {
			return old.Digest.name() == f.Digest.name() && (f.Kind != TagField || imageOf(old) == imageOf(f))
		}
		if i := slices.IndexFunc(removed, replaced); i >= 0 {
			old = removed[i]
		}

		edits = append(edits, edit{Field: f, replaces: old, explained: explains(old.Entries, f.Entries, common)})
		set.Insert(f.Digest.name())
	}

	for _, f := range removed {
		if !set.Has(f.Digest.name()) {
			f.Name = strings.TrimSuffix("a removal of "+f.Name, " of ")
			edits = append(edits, edit{Field: f, removes: true, explained: explains(f.Entries, nil, common)})
		}
	}

	slices.SortFunc(edits, func(a, b edit) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name), cmp.Compare(a.Digest, b.Digest))
	})

	return edits
}

// onlyIn returns the fields that others lacks.
func onlyIn(fields, others []Field) []Field {
	seen := digestsOf(others)
	return slices.DeleteFunc(slices.Clone(fields), func(f Field) bool { return f.Kind == NameField || seen.Has(f.Digest) })
}

func digestsOf(fields []Field) Content {
	content := Content{}
	for _, f := range fields {
		content.Insert(f.Digest)
	}

	return content
}

// imageOf returns the Name of a TagField without the tag or digest.
func imageOf(f Field) string {
	name, _, _ := strings.Cut(strings.Replace(f.Name, "@", ":", 1), ":")
	return name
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
