package promotion

import "slices"

// This file is the judge's second step: the rules for definitions with the field clusters. They only add objections to
// the findings about each value. docs/rules/promotion.md has an example of each.

// ChartFileInput prefixes the names of the inputs that hold the files of a chart in git.
const ChartFileInput = "chart/"

// object returns the findings with the rules' objections, and the edits to record as rejected.
func (d *changeEvidence) object() (findings []finding, rejectedEdits Content) {
	findings = slices.Clone(d.findings)
	rejectedEdits = Content{}

	for _, e := range d.edits {
		objection := max(d.failureOfCommit(e), d.lossOfEvidence(e))
		if objection > untested {
			findings = append(findings, d.findingsOn(e, objection)...)
		}

		inScope := len(d.timelines) > 0 || d.wasRejected(e)
		if inScope && max(objection, e.standing, e.outcome.standing) >= rejectedLongAgo {
			rejectedEdits.Insert(e.key())
		}
	}

	// A counterpart that has failed proves nothing more once the followed cluster has soaked another. Nor does the failure
	// of a shared value beside it, if that value was part of the soak.
	if slices.ContainsFunc(findings, func(f finding) bool { return f.standing == repairedAlone }) {
		for i, f := range findings {
			if f.standing == rejected && (f.indirect || f.commit == "" && d.hasSoaked(f.edit)) {
				findings[i].standing = implied
			}
		}
	}

	return append(findings, d.effectsOfOtherChart()...), rejectedEdits
}

// hasSoaked reports whether any version with an edit has soaked in the followed cluster.
func (d *changeEvidence) hasSoaked(e edit) bool {
	history := d.fields
	if e.isInput {
		history = d.sources.evidence
	}

	for i := 0; history != nil && i < len(history.versions); i++ {
		if e.in(history.versions[i].Content) && history.outcome(i).hasSoaked() {
			return true
		}
	}

	return false
}

// failureOfCommit is the first rule: a failure counts for the whole commit. The followed cluster never runs this cluster's
// own edits, so they share the outcome of what their commit changed there.
func (d *changeEvidence) failureOfCommit(e sourceEdit) standing {
	if !d.isOwn(e) || e.outcome.standing == repairedInBoth && e.mirrored {
		return implied
	}

	return e.outcome.standing
}

// isOwn reports whether the followed cluster may never run an edit. What a supplier's edit does shows only in the render.
func (d *changeEvidence) isOwn(e sourceEdit) bool {
	if e.placement == 0 {
		return !e.shared
	}

	return slices.ContainsFunc(d.findings, func(f finding) bool { return f.own })
}

// lossOfEvidence is the second rule: evidence that disappears is not a pass.
func (d *changeEvidence) lossOfEvidence(e sourceEdit) standing {
	// The add-on may not use the supplier's edit. Its findings show that, unless the followed cluster lacks it.
	if e.placement > 0 && d.theirs != nil && !d.isOwn(e) {
		return implied
	}

	inRecords := e.placement == 0 && slices.ContainsFunc(d.records[0], func(v Version) bool { return e.in(v.Content) })

	// A history can have a shared value that another one overrides, so only a version in which it took effect counts.
	hasEvidence := e.found || e.outcome.reported && (e.placement > 0 || !e.shared)

	switch {
	case d.wasRejected(e) && !hasEvidence:
		return rejectedEarlier
	case e.outcome.standing == unreported && !inRecords:
		return unreported
	case d.change.Unsoaked[d.Cluster].Has(e.key()) && !e.found:
		return unsoaked
	}

	return implied
}

func (d *changeEvidence) wasRejected(e sourceEdit) bool {
	return d.change.Rejections[d.Cluster].Has(e.key())
}

// findingsOn returns an objection to an edit. That to a supplier's edit names the fields that it may have changed.
func (d *changeEvidence) findingsOn(e sourceEdit, objection standing) (findings []finding) {
	if e.placement == 0 {
		return []finding{{edit: e.edit, standing: objection, commit: e.origin}}
	}

	for _, f := range d.findings {
		if f.own {
			findings = append(findings, finding{edit: f.edit, standing: objection, commit: e.origin})
		}
	}

	if len(findings) == 0 {
		e.Name = "the add-on " + d.change.Suppliers[e.placement-1].Applied.Addon
		return []finding{{edit: e.edit, standing: objection, commit: e.origin}}
	}

	return findings
}
