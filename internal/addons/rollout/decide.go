package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// standing is what one version of the followed cluster's content says about an edit. Lower is better.
type standing int

const (
	soakedEarlier standing = iota
	soakedAndRunning
	soaking
	// rejected covers a version that failed or was rolled back, and the current one while it is not yet healthy.
	rejected
	// superseded is a version that was replaced before the end of its soak, without having failed.
	superseded
)

// edit is one difference between the running and the proposed content.
type edit struct {
	digest  Digest
	name    string
	removes bool
}

func (e edit) in(content Content) bool { return content.Has(e.digest) != e.removes }

// decision compares a change with the content history of a followed cluster.
type decision struct {
	Judge

	change   Change
	theirs   *Addon
	proposed Content
	versions []Version
	// known has the inputs that any of the versions has, and varying those that only some have.
	known, varying Content
	// dropped has the inputs of rejected versions that the history no longer lists.
	dropped Content
	// distances has, for each version, the number of varying inputs in which it differs from the proposed content.
	distances []int
}

// decide judges a change by its content. It is a pure function.
//
// Clusters differ in some values, so each edit is judged on its own, by the version that has it and is most like the
// proposed content. That version must have soaked. An edit that no version has is this cluster's own, and goes ahead.
//
// A verdict that lets the change go ahead is final if the other cluster has run just this content. Otherwise it is
// valid only if that cluster has read git as far as this one, because it may be about to try the change.
func (j Judge) decide(c Change, theirs *Addon) (v Verdict, final bool) {
	d := newDecision(j, c, theirs)
	var own []edit
	edits, final := editsOf(c), true
	for _, e := range edits {
		i := d.closest(e)
		if i < 0 {
			own = append(own, e)
			continue
		}
		switch d.standing(i) {
		case soakedEarlier:
		case soakedAndRunning:
			v.Running = true
		case soaking:
			v.Until = theirs.Content.HealthySince.Add(j.Soak)
			v.Waits = fmt.Sprintf("%s is soaking in %s until %s", c.describe(e), j.Cluster, v.Until.Format(time.RFC3339))
		case rejected, superseded:
			return d.notSoaked(e, i), true
		}
		final = final && d.distances[i] == 0
	}
	for _, e := range own {
		why := d.mayBeShared(e, len(own) < len(edits))
		if why != "" {
			return Verdict{Waits: why}, true
		}
	}
	v.Note = noteOf(own, j.Cluster)
	return v, final && len(own) == 0
}

func newDecision(j Judge, c Change, theirs *Addon) *decision {
	d := &decision{Judge: j, change: c, theirs: theirs, proposed: sets.KeySet(c.Inputs), versions: Versions(&theirs.Content.ContentHistory)}
	for _, v := range d.versions {
		d.varying = d.varying.Union(v.Content.SymmetricDifference(d.versions[0].Content))
	}
	d.known, d.dropped = d.varying.Union(d.versions[0].Content), Decode(theirs.Content.Rejected)
	for _, v := range d.versions {
		d.distances = append(d.distances, len(v.Content.SymmetricDifference(d.proposed).Intersection(d.varying)))
	}
	return d
}

// editsOf lists a change's edits by name. Replacing a value is one edit, not also the removal of the old value.
func editsOf(c Change) (edits []edit) {
	proposed := sets.KeySet(c.Inputs)
	added := proposed.Difference(c.Running)
	for d := range added {
		edits = append(edits, edit{d, c.Inputs[d], false})
	}
	for d := range c.Running.Difference(proposed) {
		if !hasName(added, d) {
			edits = append(edits, edit{d, "a removal", true})
		}
	}
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.digest, b.digest)) })
	return edits
}

// closest returns the index of the version that decides about an edit, or -1 if the other cluster never had the edit.
func (d *decision) closest(e edit) int {
	if e.removes && !d.known.Has(e.digest) && !d.theirs.Content.Partial {
		return -1
	}
	// A superseded version proves nothing either way, so it counts only if there is no other.
	rank := func(i int) []int {
		return []int{int(d.standing(i) / superseded), d.distances[i], int(d.standing(i))}
	}
	best := -1
	for i, v := range d.versions {
		if e.in(v.Content) && (best < 0 || slices.Compare(rank(i), rank(best)) <= 0) {
			best = i
		}
	}
	return best
}

func (d *decision) standing(i int) standing {
	v, theirs := d.versions[i], d.theirs.Content
	running := v.Hash != "" && v.Hash == theirs.HealthyHash
	switch {
	case v.HealthySeconds > 0 && time.Duration(v.HealthySeconds)*time.Second >= d.Soak:
		return soakedEarlier
	case running && d.Report.Time.Sub(theirs.HealthySince) >= d.Soak:
		return soakedAndRunning
	case running:
		return soaking
	case i == len(d.versions)-1, v.HealthySeconds == 0 && (v.Attempted || v.Failed):
		return rejected
	}
	return superseded
}

// notSoaked explains the wait for an edit whose version has not soaked, and is not soaking.
func (d *decision) notSoaked(e edit, version int) Verdict {
	what := d.change.describe(e)
	if what != d.change.Chart {
		what += " (" + e.name + ")"
	}
	switch {
	case version == len(d.versions)-1:
		return d.withCause(Verdict{Waits: fmt.Sprintf("%s has not accepted %s", d.Cluster, what)}, d.theirs)
	case d.standing(version) == rejected:
		return Verdict{Waits: fmt.Sprintf("%s failed in %s, or was rolled back there", what, d.Cluster)}
	}
	return Verdict{Waits: fmt.Sprintf("%s replaced %s before the end of its soak", d.Cluster, what)}
}

// mayBeShared returns why an edit that the other cluster never had cannot count as this cluster's own, or "".
// withSoaked is true if the change also has edits that the other cluster has had.
func (d *decision) mayBeShared(e edit, withSoaked bool) string {
	// Unlike a value, a chart version can always be tried there first.
	if strings.HasPrefix(e.name, ChartInput) && hasName(d.known, e.digest) {
		return fmt.Sprintf("%s has not run %s yet", d.Cluster, d.change.Chart)
	}
	// A later commit took the edit back. It is known to be this cluster's own only if its replacement is.
	for _, newer := range d.change.Newer {
		if !e.in(newer) && (!withSoaked || !hasName(newer.Difference(d.known), e.digest)) {
			return fmt.Sprintf("%s skipped %s", d.Cluster, d.change.describe(e))
		}
	}
	recorded := d.Report.Time.Sub(d.versions[0].At.Time) + d.Report.gitSyncOf(d.theirs).lag() + time.Minute
	older := d.theirs.Content.Partial && len(d.change.Running) > 0 && d.change.age(e.in) > recorded
	if older || !e.removes && d.dropped.Has(e.digest) {
		return fmt.Sprintf("%s may have rejected %s (%s), which is older than its records", d.Cluster, d.change.describe(e), e.name)
	}
	return ""
}

// noteOf names the first few edits that a cluster could not test.
func noteOf(own []edit, cluster string) string {
	const shown = 3
	var names []string
	for _, e := range own {
		names = append(names, e.name)
	}
	names = slices.Compact(names)
	if len(names) == 0 {
		return ""
	}
	if len(names) > shown {
		names = append(names[:shown], fmt.Sprintf("and %d more", len(names)-shown))
	}
	return fmt.Sprintf("not tested in %s, because only this cluster has it: %s", cluster, strings.Join(names, ", "))
}
