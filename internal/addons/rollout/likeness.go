package rollout

// Distances count the digests of entries, so they miss two kinds of change. One shows only in a whole text or list, such
// as a new order. The other is to a field that differs between the clusters anyway. Either can be all that separates a
// version that failed from one that soaked. The sources then show which of the two is more like the proposed content.

// fieldDistance is the distance of one changed field: its old digest and its new one.
const fieldDistance = 2

// countUnseenChanges adds each such change that broke or repaired the followed cluster, and that this cluster does not
// share, to the distances of the versions that have it.
func (t trace) countUnseenChanges() {
	for i := 1; i < len(t.steps); i++ {
		// Most steps are next to no failure, and comparing their sources is costly.
		if t.fields.outcome(i-1) != rejected && t.fields.outcome(i) != rejected {
			continue
		}

		cause := t.unshared(i)

		end := i
		for end < len(t.steps) && len(cause.Intersection(t.differences(end))) > 0 {
			end++
		}

		if t.breaksUnseen(i, end) || t.repairsUnseen(i) {
			for k := i; k < end; k++ {
				t.fields.distances[k] += fieldDistance
			}
		}
	}
}

// breaksUnseen reports whether version i broke a healthy release with an unseen change, which version end took back.
func (t trace) breaksUnseen(i, end int) bool {
	d := t.fields
	if end == len(t.steps) || d.versions[i-1].HealthySeconds == 0 || d.outcome(i) != rejected {
		return false
	}

	removed, added := d.changeOf(i)
	unseen := namesOf(removed).Equal(namesOf(added)) && len(withNames(removed, d.counted).Union(added).Intersection(d.proposed)) == 0

	// Any other setting that arrived with the revert may be a workaround.
	return unseen && namesOf(t.unshared(i)).IsSuperset(namesOf(t.unshared(end)))
}

// repairsUnseen reports whether version i followed a failure with a change to only whole texts or lists.
func (t trace) repairsUnseen(i int) bool {
	d := t.fields

	removed, added := d.changeOf(i)
	if d.outcome(i-1) != rejected || len(added) == 0 || len(withNames(removed.Union(added), d.counted)) > 0 {
		return false
	}

	// Texts that differ between the clusters never match. The change is then a workaround, and not a revert, if the
	// clusters agreed on its settings before.
	departs := len(withNames(t.differences(i-1), namesOf(t.unshared(i)))) == 0

	return d.proposed.IsSuperset(removed) || departs && !d.proposed.IsSuperset(added)
}

// unshared returns the changes of the sources that led to version i, and that this cluster lacks.
func (t trace) unshared(i int) Content { return t.reasons(i).Intersection(t.differences(i)) }

// changeOf returns the digests that version i removed and added.
func (d *evidence) changeOf(i int) (removed, added Content) {
	before, after := d.versions[i-1].Content, d.versions[i].Content

	return before.Difference(after), after.Difference(before)
}
