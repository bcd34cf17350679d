package promotion

import "slices"

// Distances count the digests of entries, so they miss two kinds of change. One shows only in a whole text or list, such
// as a new order. The other is to a field that differs between the clusters anyway. Either can be all that separates a
// version that failed from one that soaked. The sources then show which of the two is more like the proposed content.

// fieldDistance is the distance of one changed field: its old digest and its new one.
const fieldDistance = 2

// unseenChange is such a change that broke or repaired the followed cluster, and that this cluster does not share.
type unseenChange struct {
	// The versions in [from, until) have the change.
	from, until int
	repairs     bool
}

// distance returns how unlike the proposed content version i is, as evidence about one edit.
func (d *evidence) distance(has presence, i int) int {
	firstHealthy := 0
	for firstHealthy < i && (!has(firstHealthy) || d.versions[firstHealthy].HealthySeconds == 0) {
		firstHealthy++
	}

	distance := d.distances[i]

	for _, c := range d.unseen {
		// A failure says less about an edit that was healthy before it, and so does a soak that needed a workaround.
		weakens := !c.repairs || firstHealthy >= c.from && d.outcome(i) < rejected
		if weakens && c.from <= i && i < c.until && has(c.from-1) {
			distance += fieldDistance
		}
	}

	return distance
}

// unseenChanges lists the changes that distance counts.
func (t trace) unseenChanges() (changes []unseenChange) {
	for i := 1; i < len(t.steps); i++ {
		c := unseenChange{from: i, until: i, repairs: t.fields.outcome(i-1) == rejected}
		if fails := t.fields.outcome(i) == rejected; fails == c.repairs || !t.fields.isUnseen(i) {
			continue
		}

		cause := t.unshared(i)
		for c.until < len(t.steps) && len(cause.Intersection(t.differences(c.until))) > 0 {
			c.until++
		}

		if c.repairs && t.isWorkaround(c) || !c.repairs && t.explainsFailure(c) {
			changes = append(changes, c)
		}
	}

	return changes
}

// isUnseen reports whether version i only replaced values, with no effect on its distance and with none that is proposed.
func (d *evidence) isUnseen(i int) bool {
	removed := d.versions[i-1].Content.Difference(d.versions[i].Content)
	added := d.versions[i].Content.Difference(d.versions[i-1].Content)

	return namesOf(removed).Equal(namesOf(added)) && len(withNames(removed, d.counted).Union(added).Intersection(d.proposed)) == 0
}

// explainsFailure reports whether the followed cluster was healthy until a change, and not again until its revert.
func (t trace) explainsFailure(c unseenChange) bool {
	versions := t.fields.versions
	healthy := func(v Version) bool { return v.HealthySeconds > 0 }

	if c.until == len(versions) || !healthy(versions[c.from-1]) || slices.ContainsFunc(versions[c.from:c.until], healthy) {
		return false
	}

	// Any other setting that arrived with the revert may be a workaround.
	return namesOf(t.unshared(c.from)).IsSuperset(namesOf(t.unshared(c.until)))
}

// isWorkaround reports whether this cluster lacks all of a repair, and the clusters agreed on its settings before.
// Otherwise it may be a shared fix or a revert.
func (t trace) isWorkaround(c unseenChange) bool {
	repair := t.reasons(c.from)

	return t.differences(c.from).IsSuperset(repair) && len(withNames(t.differences(c.from-1), namesOf(repair))) == 0
}

// unshared returns the changes of the sources that led to version i, and that this cluster lacks.
func (t trace) unshared(i int) Content { return t.reasons(i).Intersection(t.differences(i)) }
