package promotion

import (
	"slices"
	"strings"
	"time"
)

// This file judges the change of an add-on's sources: its chart version, values and files.

// ValuesInput prefixes the names of the inputs that hold a chart's values. Of several with one name, only one is in effect.
const ValuesInput = "values."

// sourceEvidence is the evidence of the followed cluster's sources.
type sourceEvidence struct {
	*evidence

	// has is the presence of each of the edits.
	has []presence
	// findings has one for each of the edits.
	findings []finding
	// byCommit is true if the definition has the field clusters, so that a failure also counts for its whole commit.
	byCommit bool
}

// newSourceEvidence compares a change's sources with a history. counterparts is nil unless the definition has the field clusters.
func newSourceEvidence(j Judge, theirs *Addon, c Change, counterparts []counterpart) sourceEvidence {
	d := sourceEvidence{evidence: newEvidence(j, theirs, &theirs.Content.ContentHistory, c.sources(), counterparts), byCommit: counterparts != nil}

	layered := Content{}
	for digest, name := range c.Inputs {
		if strings.HasPrefix(name, ValuesInput) && d.hasOverrideRules() {
			layered.Insert(digest)
		}
	}

	for i := range d.edits {
		d.edits[i].isInput = true
		d.has = append(d.has, d.effective(d.edits[i], withNames(layered, namesOf(Content{d.edits[i].Digest: {}}))))
	}

	d.findings = d.judgeInputs(c)

	return d
}

// effective returns the versions in which an edit was in effect. ours has the proposed values of its name, if one of
// them overrides the others.
func (d sourceEvidence) effective(e edit, ours Content) presence {
	// The sources may have lost an input before their first record.
	canCompare := !e.removes || d.known.Has(e.Digest) || d.history.Partial || len(ours) > 0

	var had []bool
	for i, v := range d.versions {
		// The record does not say which value won, so any that this cluster lacks may have. A removal brings one of the
		// remaining values into effect.
		theirs := withNames(v.Content, namesOf(ours))
		overridden := !ours.IsSuperset(theirs) || e.removes && !ours.Equal(theirs)

		had = append(had, canCompare && e.in(v.Content) && (d.listsSkipped(i) || !overridden && !d.blamesOtherValue(e, i)))
	}

	return func(i int) bool { return i >= 0 && had[i] }
}

// blamesOtherValue reports whether a version has replaced the value that an edit removes, and has then failed or was
// reverted. That counts against the other value, and not against the removal.
func (d sourceEvidence) blamesOtherValue(e edit, i int) bool {
	if !e.removes || !d.byCommit {
		return false
	}

	// A value that existed beside the removed one has not replaced it.
	others := withNames(d.versions[i].Content, namesOf(Content{e.Digest: {}})).Difference(d.proposed)

	for k, v := range d.versions[:i] {
		if !e.in(v.Content) && !d.listsSkipped(k) {
			others = others.Difference(v.Content)
		}
	}

	undone := slices.ContainsFunc(d.versions[i:], func(v Version) bool { return !e.in(v.Content) })

	return len(others) > 0 && (undone || d.outcome(i) >= rejected)
}

// listsSkipped reports whether a version is the record of commits that arrived together with the next. It has the values
// of them all.
func (d sourceEvidence) listsSkipped(i int) bool {
	return i+1 < len(d.versions) && !d.versions[i].Attempted && d.versions[i].At.Equal(&d.versions[i+1].At)
}

// judgeInputs returns a finding for each edit of the sources. If an edit has a counterpart, it sets d.has to that.
func (d sourceEvidence) judgeInputs(c Change) (findings []finding) {
	for k, e := range d.edits {
		f := d.judgeInput(e, d.has[k])
		if !f.found {
			f.standing = d.standingOfUnknown(e)
		}

		if e.counterpart.exists() {
			d.has[k] = d.counterpartIn(e.counterpart)
			f = d.judgeCounterpart(c, f, d.has[k])
		}

		// One byte of a credential may match by chance.
		f.exact = f.exact && (e.Kind != CredentialField || !d.theirs.HasRendered())
		findings = append(findings, f)
	}

	allUntested := !slices.ContainsFunc(findings, func(f finding) bool { return f.standing != untested })
	for i, f := range findings {
		if f.standing == untested {
			findings[i].standing = d.standingOfOwn(c, f.edit, allUntested)
		}
	}

	return findings
}

func (d sourceEvidence) judgeInput(e edit, has presence) finding {
	f, found := d.judgeBy(e, func(i int) bool { return has(i) && !d.workedAround(has, i) })
	f.found = found

	return f
}

// counterpartIn returns the versions in which a counterpart was in effect.
func (d sourceEvidence) counterpartIn(p counterpart) presence {
	// That the followed cluster never had an input says nothing about removing it.
	canCompare := len(p.after) > 0 || len(d.known.Intersection(p.before)) > 0 || d.history.Partial

	var had []bool

	for i, v := range d.versions {
		theirs := withNames(v.Content, p.names)
		had = append(had, canCompare && (theirs.Equal(p.after) || d.listsSkipped(i) && len(p.after) > 0 && theirs.IsSuperset(p.after)))
	}

	return func(i int) bool { return i >= 0 && had[i] }
}

// judgeCounterpart returns the finding about an edit that has a counterpart. own is the finding about its own value.
func (d sourceEvidence) judgeCounterpart(c Change, own finding, has presence) finding {
	// What this cluster has run says nothing about the followed cluster's value.
	e := own.edit
	e.ranHere = false

	f := d.judgeInput(e, has)
	f.edit = own.edit
	f.indirect = true

	switch {
	case f.found:
	case len(d.dropped.Intersection(e.counterpart.after.Difference(e.counterpart.before))) > 0:
		f.standing = rejectedLongAgo
	case len(c.Running) > 0: // a first install has no commit of its own, which the followed cluster would have to run
		f.standing = notReceived
	}

	if e.counterpart.renamed && f.standing <= max(own.standing, untested) {
		return own
	}

	return f
}

// workedAround reports whether version i has a setting that this cluster lacks, and that is new since an edit failed.
// That setting may be why the edit works there.
func (d *evidence) workedAround(has presence, i int) bool {
	theirsOnly := namesOf(d.versions[i].Content.Difference(d.proposed))
	recovered := true

	// Only the last of consecutive failures shows with which setting the followed cluster recovered.
	for k := i - 1; k >= 0 && has(k) && d.hasOverrideRules(); k-- {
		failed := d.outcome(k) == rejected
		if failed && recovered && !namesOf(d.versions[k].Content).IsSuperset(theirsOnly) {
			return true
		}

		recovered = !failed && (recovered || d.versions[k].HealthySeconds > 0)
	}

	return false
}

// standingOfOwn returns untested for an edit that the followed cluster never ran, unless it may have missed or forgotten it.
func (d sourceEvidence) standingOfOwn(c Change, e edit, allUntested bool) standing {
	// A later commit took the edit back. It is known to be this cluster's own only if its replacement is.
	for _, newer := range c.Newer {
		if !e.in(newer) && (allUntested || !namesOf(newer.Difference(d.known)).Has(e.Digest.name())) {
			return skipped
		}
	}

	recorded := d.Report.Time.Sub(d.versions[0].At.Time) + d.Report.gitSyncOf(d.theirs).lag() + time.Minute
	if d.history.Partial && len(c.Running) > 0 && c.age(e.in) > recorded {
		return forgotten
	}

	return untested
}
