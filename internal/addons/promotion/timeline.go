package promotion

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds the commit that brought an edit, and what that commit did in the followed cluster.

// Names is a set of the upper halves of digests.
type Names = sets.Set[uint32]

// Placement says which definition the followed cluster reads, and how it resolves it.
type Placement struct {
	File    string
	GitSync GitSync
	// Absent is true if that cluster's report lacks the add-on, so that File and GitSync are only what it would use.
	Absent bool
}

// Timeline has what git gives both clusters, from the last commit with the running content to the commit of a change.
type Timeline struct {
	// Snapshots has at least two entries, oldest first.
	Snapshots []Snapshot
	// Complete is false if there are only the two ends, as after a force push or hundreds of commits.
	Complete bool
	// Expected is true if the followed cluster must get what these commits give it. It may instead read another branch,
	// folder or revision.
	Expected bool
	// Adopted names the inputs for which this cluster now has the followed cluster's text, as when a pin is removed.
	Adopted Names
}

// Snapshot has the content of one commit.
type Snapshot struct {
	Commit string
	// SourceCommit is set only if the snapshot is for a commit of a source that follows its own branch.
	SourceCommit string
	Ours         Content
	// Text is Ours with the variables of the last snapshot, and Variables is Ours with the definition of the last snapshot.
	// So they show which of the two a commit has changed. Both are nil if there is only one commit.
	Text, Variables Content
	// Theirs has the followed cluster's content for each placement. An entry is nil if there is none.
	Theirs []Content
}

// origin is the commit that brought an edit to this cluster.
type origin struct {
	commit, sourceCommit string
	// before and after have the followed cluster's content for each placement. arrived has it at the first commit, from
	// this one on, that a cluster has read. So a typo that is corrected within one push does not count.
	before, after, arrived []Content
}

// delta is a change of some inputs. before and after have all values of those inputs.
type delta struct {
	names         Names
	before, after Content
}

// Differing returns the names of the inputs in which two contents differ.
func Differing(a, b Content) Names { return namesOf(a.SymmetricDifference(b)) }

func deltaOf(names Names, before, after Content) delta {
	return delta{names: names, before: withNames(before, names), after: withNames(after, names)}
}

// in reports whether some content has the change.
func (d delta) in(content Content) bool {
	return content.IsSuperset(d.after) && len(content.Intersection(d.before).Difference(d.after)) == 0
}

// originsOf returns the commits that an edit of c comes from, starting with the last. There are two if one has changed the
// text of a value, and another its placeholder's variable. There is none if git does not show the edit, as for a version
// that a range resolves to.
//
// records has the followed cluster's records for each placement, and the edit's add-on has the given one.
func (t *Timeline) originsOf(e edit, c Change, records map[int][]Version, placement int) (origins []origin) {
	// A commit that the followed cluster has read may have changed only one of these add-ons there.
	theirs := slices.Concat(slices.Collect(maps.Values(records))...)

	last := len(t.Snapshots) - 1
	if !e.in(t.Snapshots[last].Ours) {
		return nil
	}

	newest := last
	for newest > 1 && e.in(t.Snapshots[newest-1].Ours) {
		newest--
	}

	for _, i := range slices.Compact(append([]int{newest}, t.ingredientsOf(e.Digest.name())...)) {
		// The last content before a deselection counts too, even if no cluster has read it.
		arrival := i
		for arrival < last && !t.Snapshots[arrival].wasRead(c.Seen, theirs, placement) && t.Snapshots[arrival+1].Theirs[0] != nil {
			arrival++
		}

		o := origin{commit: t.Snapshots[i].Commit, before: t.Snapshots[i-1].Theirs, after: t.Snapshots[i].Theirs, arrived: t.Snapshots[arrival].Theirs}
		o.sourceCommit = t.Snapshots[i].SourceCommit

		if !t.Complete {
			o = o.recalled(e, c, records[placement], placement)
		}

		origins = append(origins, o)
	}

	return origins
}

// ingredientsOf returns the indexes of the last commits that changed an input's text and its variables, where those
// still differ from the running ones.
func (t *Timeline) ingredientsOf(name uint32) (indexes []int) {
	for _, of := range []func(Snapshot) Content{func(s Snapshot) Content { return s.Text }, func(s Snapshot) Content { return s.Variables }} {
		values := func(i int) Content { return withNames(of(t.Snapshots[i]), sets.New(name)) }

		i := len(t.Snapshots) - 1
		if values(0).Equal(values(i)) {
			continue
		}

		for values(i - 1).Equal(values(i)) {
			i--
		}

		indexes = append(indexes, i)
	}

	return indexes
}

// wasRead reports whether one of the clusters has a record of the snapshot.
func (s Snapshot) wasRead(ours, theirs []Version, placement int) bool {
	// A record does not name the commit of a source.
	if s.SourceCommit != "" {
		return slices.ContainsFunc(theirs, func(v Version) bool { return v.Content.Equal(s.Theirs[placement]) })
	}

	return s.Commit != "" && slices.ContainsFunc(slices.Concat(ours, theirs), func(v Version) bool { return v.Commit == fmt.Sprintf("%.12s", s.Commit) })
}

// recalled narrows the ends of an incomplete timeline to the commit that both clusters have recorded for an edit, if there
// is one. The ends alone would hide a failure that a later commit has repaired only in the followed cluster.
func (o origin) recalled(e edit, c Change, theirs []Version, placement int) origin {
	var brought Version
	for i := len(c.Seen) - 1; i >= 0 && e.in(c.Seen[i].Content); i-- {
		brought = c.Seen[i]
	}

	// A record without a commit stands for commits that were skipped.
	theirs = slices.DeleteFunc(slices.Clone(theirs), func(v Version) bool { return v.Commit == "" })

	k := slices.IndexFunc(theirs, func(v Version) bool {
		return v.Commit == brought.Commit || cmp.Or(v.ChangedBy, v.Commit) == cmp.Or(brought.ChangedBy, brought.Commit)
	})
	if k <= 0 || len(c.Running) == 0 {
		return o
	}

	out := origin{commit: cmp.Or(brought.ChangedBy, brought.Commit), before: slices.Clone(o.before), after: slices.Clone(o.after)}
	out.before[placement] = theirs[k-1].Content
	out.after[placement] = theirs[k].Content
	out.arrived = out.after

	return out
}

// effect returns what the commit changed for one placement.
func (o origin) effect(placement int) delta {
	before := o.before[placement]
	arrived := o.arrived[placement]

	return deltaOf(Differing(before, o.after[placement]).Intersection(Differing(before, arrived)), before, arrived)
}

// retracted names the inputs that a commit changed in this cluster, and in which a later one has replaced that change. t may be nil.
func (t *Timeline) retracted(o origin) Names {
	for i := 1; t != nil && i < len(t.Snapshots); i++ {
		if s := t.Snapshots[i]; s.Commit == o.commit && s.SourceCommit == o.sourceCommit {
			names := Differing(t.Snapshots[i-1].Ours, s.Ours).Intersection(Differing(s.Ours, t.Snapshots[len(t.Snapshots)-1].Ours))
			maps.DeleteFunc(names, func(name uint32, _ sets.Empty) bool { return slices.Contains(t.ingredientsOf(name), i) })

			return names
		}
	}

	return nil
}
