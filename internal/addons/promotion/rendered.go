package promotion

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds what the followed cluster's history says about the edits of a render.

// judgeFields returns a finding for each edit of the render. An edit is untested unless one of these is evidence:
//
//  1. The followed cluster had the same value.
//  2. It had the value's counterpart: what the same change of the sources made of that field there.
//  3. Its report cannot show the field. The findings about the sources then stand for it.
//
// Unless the first applies to every edit, the change also waits for whatever its sources wait for.
func judgeFields(c Change, trace trace) (findings []finding) {
	fields := trace.fields
	inputs := trace.sources.findings

	// The followed cluster may not have read the revert yet.
	if e, found := c.takenBack(); found {
		return []finding{{edit: e, standing: withdrawn}}
	}

	fields.unseen = trace.unseenChanges()

	inputsDecide := len(fields.edits) == 0
	inputsObject := slices.ContainsFunc(inputs, func(f finding) bool { return f.Kind == VersionField })

	for _, e := range fields.edits {
		f, matched := fields.judge(e)
		switch {
		case matched:
		case fields.isOfVersionNotRun(e):
			f.standing = notRun
		case fields.hides(e, len(inputs) > 0):
			f.standing = implied
			f = fields.requireRun(f, len(fields.versions)-1)
			inputsDecide = inputsDecide || !e.explained
		default:
			f = trace.judge(f)
			f.own = !e.explained
			inputsObject = inputsObject || !e.explained && !e.returns()
		}

		// One byte of a credential may match by chance.
		if e.Kind == CredentialField {
			f.exact = false
			inputsObject = true
		}

		// The entries wait for their own soak. They may have soaked in a version for which 0.6.0 recorded no whole.
		entriesDecide := !f.standing.objects() || matched && f.standing <= pending
		if e.explained && entriesDecide {
			f.standing = implied
		}
		findings = append(findings, f)
	}

	for _, f := range inputs {
		// That the followed cluster once had this cluster's value says nothing about what the commit does there.
		mayObject := inputsObject || f.counterpart.exists()
		if inputsDecide || mayObject && f.standing != untested {
			findings = append(findings, f)
		}
	}

	return findings
}

// hides reports whether the followed cluster's report would not show an edit even if that cluster had it.
func (d *evidence) hides(e edit, sourcesChange bool) bool {
	return e.Kind == SecretField || sourcesChange && d.lacksWholeField(e)
}

// isOfVersionNotRun reports whether an edit gives a container a version that the followed cluster has not run. The
// version that its own container got is not a counterpart of that.
func (d *evidence) isOfVersionNotRun(e edit) bool {
	return e.Kind == TagField && slices.ContainsFunc(d.edits, func(version edit) bool {
		if version.Kind != VersionField || version.Name != e.Name {
			return false
		}

		f, _ := d.judge(version)

		return f.standing == notRun
	})
}

// takenBack returns an edit of the change whose field the tip of its branch leaves as it runs.
func (c Change) takenBack() (e edit, found bool) {
	if c.Newest == nil {
		return edit{}, false
	}

	edited := sets.New[uint32]()
	for _, e := range editsOf(*c.Newest) {
		edited.Insert(e.Digest.name())
	}

	for _, e := range editsOf(*c.Rendered) {
		if !edited.Has(e.Digest.name()) {
			return e, true
		}
	}

	return edit{}, false
}
