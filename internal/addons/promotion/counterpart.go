package promotion

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// counterpart is what the followed cluster gets in place of an edit, if a definition is resolved for each cluster. That
// cluster never runs this cluster's value.
type counterpart struct {
	delta

	// renamed is true if the inputs have other names there, as with a placeholder in a key. They may then be unrelated,
	// so their soak does not vouch for the edit.
	renamed bool
}

// counterpartOf returns the counterpart of an edit of c's sources. It has no names if the edit has none, or needs none.
func (t *Timeline) counterpartOf(e edit, c Change, o origin) counterpart {
	// The followed cluster can always try a chart's version.
	if strings.HasPrefix(strings.TrimPrefix(e.Name, "a removal of "), ChartInput) {
		return counterpart{}
	}

	name := sets.New(e.Digest.name())
	proposed := sets.KeySet(c.Inputs)

	// A first install gets everything at once, so it stands or falls with what the followed cluster has at the end.
	first := t.Snapshots[0].Theirs[0]
	last := t.Snapshots[len(t.Snapshots)-1].Theirs[0]
	ofCommit := deltaOf(name, o.before[0], o.arrived[0])

	if len(c.Running) == 0 {
		first = nil
		ofCommit = delta{}
	}

	ours := deltaOf(name, c.Running, proposed)
	theirs := deltaOf(name, first, last)

	switch {
	case e.removes && last != nil && ours.before.Equal(theirs.before) && ours.after.Equal(theirs.after):
		// Both clusters lose the same value, so one that replaced it in between is no counterpart.
		return counterpart{}
	case o.arrived[0] != nil && !ofCommit.before.Equal(ofCommit.after):
		theirs = ofCommit
	case last == nil:
		return counterpart{}
	case !theirs.before.Equal(theirs.after): // another of the pending commits has changed the input there
	case len(theirs.after) == 0:
		onlyTheirs := Differing(first, last).Difference(namesOf(c.Running.Union(proposed)))
		return counterpart{delta: deltaOf(onlyTheirs, first, last), renamed: true}
	case t.Adopted.IsSuperset(name): // the followed cluster got its value earlier
		theirs.before = nil
	default:
		return counterpart{}
	}

	if shared := ours.after.Equal(theirs.after) && (len(ours.after) > 0 || ours.before.Equal(theirs.before)); shared {
		return counterpart{}
	}

	return counterpart{delta: theirs}
}

// exists reports whether there is a counterpart.
func (p counterpart) exists() bool { return len(p.names) > 0 }
