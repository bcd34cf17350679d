package promotion

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// evidence compares a change with one history of a followed cluster: that of its sources, or that of its renders.
type evidence struct {
	Judge

	theirs   *Addon
	history  *addons.ContentHistory
	versions []Version
	edits    []edit
	// proposed is the proposed content, with the digests that it would have in the followed cluster.
	proposed Content
	// known has the digests that any of the versions has, and dropped those of rejected versions that are no longer listed.
	known, dropped Content
	// counted has the varying names, except those of the proposed whole texts and lists.
	counted sets.Set[uint32]
	// distances has, for each version, the number of varying digests in which it differs from the proposed content.
	distances []int
	// unseen has the changes of the render that distances miss.
	unseen []unseenChange
	// values has, for each version, the sum of the varying digests of each name.
	values []map[uint32]Digest
	// paired maps this cluster's parts to those of the followed cluster.
	paired map[uint32]uint32
}

// presence says which of the followed cluster's versions have an edit.
type presence func(version int) bool

// newEvidence compares a change with a history. counterparts is nil, or has an entry for each of the change's edits.
func newEvidence(j Judge, theirs *Addon, history *addons.ContentHistory, change Rendering, counterparts []counterpart) *evidence {
	d := &evidence{Judge: j, theirs: theirs, history: history, versions: Versions(history), dropped: Decode(history.Rejected), proposed: Content{}}

	var varying Content
	for _, v := range d.versions {
		varying = varying.Union(v.Content.SymmetricDifference(d.versions[0].Content))
	}
	d.known = varying.Union(d.versions[0].Content)

	translate := d.translation(slices.Concat(change.Running, change.Proposed))
	for _, e := range editsOf(change) {
		e.ranHere = d.hasRevertRules() && slices.ContainsFunc(change.Seen, func(v Version) bool { return v.Hash != "" && e.in(v.Content) })
		e.Digest = translate(e.Field)
		e.replaces.Digest = translate(e.replaces)
		d.edits = append(d.edits, e)
	}

	// A whole text or list would count the difference of its entries again.
	d.counted = namesOf(varying)
	for _, f := range change.Proposed {
		d.proposed.Insert(translate(f))

		if f.Kind == WholeField {
			d.counted.Delete(translate(f).name())
		}
	}

	for i, p := range counterparts {
		d.edits[i].counterpart = p
		d.proposed = d.proposed.Difference(withNames(d.proposed, p.names)).Union(p.after)
	}

	for _, v := range d.versions {
		d.distances = append(d.distances, len(withNames(v.Content.SymmetricDifference(d.proposed).Intersection(varying), d.counted)))

		values := map[uint32]Digest{}
		for digest := range v.Content.Intersection(varying) {
			values[digest.name()] += digest
		}
		d.values = append(d.values, values)
	}
	return d
}

// translation returns a function that gives a field the digest that it would have in the followed cluster.
func (d *evidence) translation(fields []Field) func(Field) Digest {
	d.paired = pairParts(fields, d.known)

	// Several values of a credential can have the same byte. The newest is the one that may be on its way here.
	newest := map[Digest]Digest{}
	for _, v := range d.versions {
		for digest := range v.Content {
			newest[digest.Narrowed()] = digest
		}
	}

	return func(f Field) Digest {
		digest := f.Digest
		if theirs, ok := d.paired[f.Part]; ok && f.Part != 0 {
			digest ^= Digest(f.Part^theirs) << 32
		}
		if f.Kind == CredentialField {
			return cmp.Or(newest[digest.Narrowed()], digest)
		}
		return digest
	}
}

// judge judges a rendered edit by the versions with the same value. matched is false if they decide nothing.
func (d *evidence) judge(e edit) (f finding, matched bool) {
	// That the followed cluster never had a field says nothing about removing it.
	canCompare := e.Kind != SecretField && (!e.removes || d.known.Has(e.Digest))

	f, matched = d.judgeBy(e, func(i int) bool { return canCompare && e.in(d.versions[i].Content) })
	if matched {
		return f, true
	}

	f.standing = d.standingOfUnknown(e)

	return f, f.standing > untested || f.standing == implied && e.Kind == VersionField
}

// judgeBy judges an edit by the version that has it and is most like the proposed content, because clusters differ in
// some values. If no version has the edit, it is untested and found is false.
func (d *evidence) judgeBy(e edit, has presence) (f finding, found bool) {
	f = finding{edit: e, standing: untested}

	var bestRank []int
	for i := range d.versions {
		if !has(i) {
			continue
		}

		// A superseded or reverted version proves nothing either way, so it counts only if there is no other.
		// Of two that failed, the later one has the commit to revert.
		candidate := d.requireRun(d.findingOf(e, has, i), i)

		rank := []int{1, d.distance(has, i), int(min(candidate.standing, rejected))}
		if candidate.standing.hasVerdict() {
			rank[0] = 0
		}

		if bestRank == nil || slices.Compare(rank, bestRank) <= 0 {
			f = candidate
			bestRank = rank
		}
	}

	if e.ranHere && !f.standing.hasVerdict() {
		f.standing = implied
	}

	return f, bestRank != nil
}

// findingOf returns what one version that has an edit says about it.
func (d *evidence) findingOf(e edit, has presence, i int) finding {
	f := finding{edit: e, standing: d.outcome(i), set: d.sourceOf(has.since(i)), exact: d.distances[i] == 0}
	f.running = f.standing == soakedAndRunning
	f.external = !e.isInput && d.isExternal(has.since(i))

	if f.standing == pending && d.retriesRejected(has, i) {
		f.standing = failing
	}

	if f.standing >= rejected {
		return f
	}

	name := e.Digest.name()
	for later := i + 1; later < len(d.versions); later++ {
		if has(later) {
			continue
		}

		goesBack := slices.ContainsFunc(d.values[:i], func(earlier map[uint32]Digest) bool { return earlier[name] == d.values[later][name] })
		if goesBack && d.hasRevertRules() {
			f.standing = reverted
			f.undone = d.sourceOf(later)
			return f
		}

		if f.undone.At.IsZero() {
			f.undone = d.sourceOf(later)
		}
	}

	return f
}

// retriesRejected reports whether an edit came with a change that failed, and version i still has all of that change.
// A later commit, such as an urgent fix, does not lift the rejection until it is healthy.
func (d *evidence) retriesRejected(has presence, i int) bool {
	healthy := i - 1
	for healthy >= 0 && d.versions[healthy].HealthySeconds == 0 {
		healthy--
	}

	var before Content
	if healthy >= 0 {
		if has(healthy) {
			return false
		}

		before = d.versions[healthy].Content
	}

	for k := healthy + 1; k < i; k++ {
		tried := d.versions[k].Content
		undone := tried.SymmetricDifference(before).Intersection(tried.SymmetricDifference(d.versions[i].Content))

		if has(k) && d.outcome(k) == rejected && len(withNames(undone, d.counted)) == 0 {
			return true
		}
	}

	return false
}

// since returns the first of the consecutive versions up to i that have the edit.
func (has presence) since(i int) int {
	for i > 0 && has(i-1) {
		i--
	}
	return i
}

// outcome returns how a version fared as a whole.
func (d *evidence) outcome(i int) standing {
	v := d.versions[i]
	running := d.isRunning(i)
	newest := i == len(d.versions)-1
	tried := v.Attempted || v.Failed

	switch {
	case v.HealthySeconds > 0 && time.Duration(v.HealthySeconds)*time.Second >= d.Soak:
		return soakedEarlier
	case running && d.Report.Time.Sub(d.theirs.Content.HealthySince) >= d.Soak:
		return soakedAndRunning
	case running:
		return soaking
	case newest && tried && d.theirs.hasFailed():
		return failing
	case newest:
		return pending
	case tried && v.HealthySeconds == 0:
		return rejected
	}
	return superseded
}

// isRunning reports whether a version is the followed cluster's running release, and healthy.
func (d *evidence) isRunning(i int) bool {
	return d.versions[i].Hash != "" && d.versions[i].Hash == d.theirs.Content.HealthyHash
}

// standingOfUnknown returns the standing of an edit that no version has.
func (d *evidence) standingOfUnknown(e edit) standing {
	if e.removes {
		return untested
	}

	runs, tried := d.runsImage(e)
	switch {
	case d.dropped.Has(e.Digest):
		return rejectedLongAgo
	case e.ranHere, tried:
		return implied
	case runs:
		return notRun
	}

	return untested
}

// runsImage reports whether the other cluster runs the chart or image of a VersionField. It may call an image
// differently, and has then had the running tag in the same container. tried is true if that container had the new one.
func (d *evidence) runsImage(version edit) (runs, tried bool) {
	if version.Kind != VersionField {
		return false, false
	}

	if namesOf(d.known).Has(version.Digest.name()) {
		return true, false
	}

	for _, e := range d.edits {
		if e.Kind == TagField && e.Name == version.Name {
			runs = runs || d.known.Has(e.replaces.Digest)
			tried = tried || d.known.Has(e.Digest)
		}
	}

	return runs, tried
}

// sourceIndex returns the index of the sources that the followed cluster had when it got a version, or -1.
func (d *evidence) sourceIndex(i int) int {
	for k, r := range slices.Backward(d.theirs.Content.Records) {
		if !r.At.After(d.versions[i].At.Time) {
			return k
		}
	}

	return -1
}

// sourceOf returns when the followed cluster got a version, and with which commit if that is known.
func (d *evidence) sourceOf(i int) addons.ContentRecord {
	if k := d.sourceIndex(i); k >= 0 {
		return d.theirs.Content.Records[k]
	}
	return d.versions[i].ContentRecord
}

// outpaced reports whether healthy releases have replaced each other before the end of their soak, for two soak times.
func (d *evidence) outpaced() bool {
	last := len(d.versions) - 1
	if d.Report.Time.Sub(d.versions[last].At.Time) > d.Soak {
		return false
	}

	replaced := 0
	for i := last - 1; i >= 0 && d.outcome(i) > soakedAndRunning; i-- {
		if d.outcome(i) == superseded && d.versions[i].HealthySeconds > 0 {
			replaced++
		}
		if replaced >= 2 && d.Report.Time.Sub(d.versions[i].At.Time) >= 2*d.Soak {
			return true
		}
	}
	return false
}
