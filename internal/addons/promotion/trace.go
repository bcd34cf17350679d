package promotion

import "slices"

// trace finds the counterpart of a value that the followed cluster never had, such as a shared port that is joined with
// each cluster's own host. The counterpart is the value that the same field got there from the same edits of the sources.
type trace struct {
	fields  *evidence
	sources sourceEvidence
	// steps has, for each rendered version, the change of the sources that led to it.
	steps []step
	// complete is true if every edit of the sources has soaked, and altered the followed cluster's render. Any other
	// edit may be part of a value here without being part of its counterpart.
	complete bool
}

// step has two indexes of the followed cluster's sources, or -1 where it has no record. They are equal if the render
// changed for another reason.
type step struct{ from, to int }

func newTrace(fields *evidence, sources sourceEvidence) trace {
	inputs := sources.findings
	t := trace{fields: fields, sources: sources, complete: len(inputs) > 0}

	last := -1
	for i := range fields.versions {
		s := step{from: last, to: fields.sourceIndex(i)}

		// Sources that were applied in between left the render as it was, so they are not part of the step.
		for k := last + 1; k < s.to && i > 0; k++ {
			if sources.versions[k].Attempted {
				s.from = k
			}
		}

		t.steps = append(t.steps, s)
		last = s.to
	}

	for k, f := range inputs {
		hadEffect := slices.ContainsFunc(t.steps, func(s step) bool { return s.brings(sources.has[k]) })
		t.complete = t.complete && hadEffect && f.standing != untested
	}

	return t
}

func (s step) brings(has presence) bool { return has(s.to) && !has(s.from) }

// judge returns the finding about an edit's counterpart. It returns unmatched if there is none, or if its soak proves
// too little.
func (t trace) judge(unmatched finding) finding {
	name := unmatched.Digest.name()
	counterparts := t.counterparts(name)

	f, found := t.fields.judgeBy(unmatched.edit, func(i int) bool { return slices.Contains(counterparts, t.fields.values[i][name]) })
	f.exact = false
	f.indirect = true

	if !found || f.standing < untested && !t.complete {
		return unmatched
	}

	return f
}

// counterparts returns the values of a field in the versions that have all of its causes, and got it from no others.
func (t trace) counterparts(name uint32) (values []Digest) {
	// The causes are the edits of the sources whose arrival changed the field.
	var causes []presence
	for _, has := range t.sources.has {
		for i, s := range t.steps {
			if s.brings(has) && t.changes(name, i) {
				causes = append(causes, func(i int) bool { return has(t.steps[i].to) })
				break
			}
		}
	}

	for i := range t.steps {
		first := i

		hasAll := len(causes) > 0
		for _, has := range causes {
			hasAll = hasAll && has(i)
			first = min(first, has.since(i))
		}

		if hasAll && !t.diverges(name, first, i) {
			values = append(values, t.fields.values[i][name])
		}
	}

	return values
}

// changes reports whether a rendered version changed a field.
func (t trace) changes(name uint32, i int) bool {
	return i == 0 || t.fields.values[i][name] != t.fields.values[i-1][name]
}

// diverges reports whether one of the versions from first to last changed a field for a reason that this cluster does
// not share, such as an override, and the last one still has that reason.
func (t trace) diverges(name uint32, first, last int) bool {
	differences := t.differences(last)

	for i := first; i <= last; i++ {
		reasons := t.reasons(i)
		if t.changes(name, i) && (len(reasons) == 0 || len(reasons.Intersection(differences)) > 0) {
			return true
		}
	}

	return false
}

// reasons returns the changes of the sources that led to a rendered version.
func (t trace) reasons(i int) Content {
	return t.content(t.steps[i].from).SymmetricDifference(t.content(t.steps[i].to))
}

// differences returns the digests in which the sources of a rendered version differ from the proposed ones.
func (t trace) differences(i int) Content {
	return t.content(t.steps[i].to).SymmetricDifference(t.sources.proposed)
}

func (t trace) content(source int) Content {
	if source < 0 {
		return nil
	}
	return t.sources.versions[source].Content
}
