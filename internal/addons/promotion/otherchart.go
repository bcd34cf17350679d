package promotion

import (
	"regexp"
	"slices"
)

// This file has the third of the rules in rules.go.

// sharedValue is an edit that the followed cluster has run only with another chart.
type sharedValue struct {
	sourceEdit

	// arrives reports whether the followed cluster got it with one of its rendered versions.
	arrives func(version int) bool
}

// effectsOfOtherChart is the third rule: a soak vouches for values only with the chart that ran them. It objects to each
// edit of the render that those values did not also make in the followed cluster.
//
// A changed field is attributed to an override of this cluster unless it contains a shared value. If it contains
// neither, each shared value must have had an effect that both renders have in common. If a shared value is removed or
// renamed, a field is attributed to the override only if it has exactly that value.
func (d *changeEvidence) effectsOfOtherChart() (findings []finding) {
	if d.fields == nil || len(d.timelines) == 0 {
		return nil
	}

	chart := d.change.inputsNamed(ChartInput).Union(d.change.inputsNamed(ChartFileInput))

	values := d.valuesOfOtherChart(chart)
	if len(values) == 0 {
		return nil
	}

	own := d.ownEdits(values, namesOf(chart))
	restIsOwn := len(own) > 0 && d.areAccountedFor(values, namesOf(chart))

	// No field shows a removal, so one may have changed any text around an own value.
	removes := slices.ContainsFunc(values, func(value sharedValue) bool { return value.removes })

	for _, e := range d.fields.edits {
		// This cluster's own edits change the render too, and no soak has to vouch for that.
		showsShared := slices.ContainsFunc(values, func(value sharedValue) bool { return d.shows(e, value.sourceEdit) })
		showsOwn := slices.ContainsFunc(own, func(value sourceEdit) bool {
			return d.shows(e, value) && (!removes || e.Text == d.change.Rendered.Values[value.Digest])
		})
		isOwn := !showsShared && (showsOwn || restIsOwn)

		if !e.explained && !isOwn && !d.hasSameEffect(e, values, namesOf(chart)) {
			findings = append(findings, finding{edit: e, standing: otherChart, commit: values[0].origin})
		}
	}

	return findings
}

func (d *changeEvidence) valuesOfOtherChart(chart Content) (values []sharedValue) {
	ranWithChart := func(has presence) bool {
		for i, v := range d.sources.versions {
			if has(i) && v.Content.IsSuperset(chart) && d.sources.outcome(i) != superseded {
				return true
			}
		}

		return false
	}

	for k, e := range d.edits {
		value := sharedValue{sourceEdit: e}

		// A supplied value is in every version from its render on. If it changed no render there, only the newest counts.
		since := len(d.sources.versions) - 1
		has := presence(func(i int) bool { return i >= since })
		applies := e.mirrored && (e.outcome.firstRender >= 0 || len(d.sources.edits) == 0)
		value.arrives = func(i int) bool { return i == e.outcome.firstRender }

		if e.placement == 0 {
			has = d.sources.has[k]
			applies = e.found && !e.counterpart.renamed && !namesOf(chart).Has(e.Digest.name())
			value.arrives = func(i int) bool { return d.trace.steps[i].brings(has) }
		} else if e.outcome.firstRender >= 0 {
			since = d.trace.steps[e.outcome.firstRender].to
		}

		if applies && !ranWithChart(has) {
			values = append(values, value)
		}
	}

	return values
}

// hasSameEffect reports whether the followed cluster's render got an edit together with some of the values.
func (d *changeEvidence) hasSameEffect(e edit, values []sharedValue, chart Names) bool {
	for i, v := range d.fields.versions {
		arriving := slices.DeleteFunc(slices.Clone(values), func(value sharedValue) bool { return !value.arrives(i) })
		removes := slices.ContainsFunc(arriving, func(value sharedValue) bool { return value.removes })
		withChart := len(withNames(d.trace.reasons(i), chart)) > 0

		// A value that was renamed for a new chart may vanish from both renders, and be missed only here.
		if len(arriving) == 0 || removes && withChart {
			continue
		}

		sameValue := e.in(v.Content) && (i == 0 || !e.in(d.fields.versions[i-1].Content))

		// A placeholder gives each cluster another value, so it is enough that the same field has changed.
		onlyPlaceholders := !removes && !withChart && !slices.ContainsFunc(arriving, func(value sharedValue) bool { return value.shared })
		sameField := onlyPlaceholders && d.trace.changes(e.Digest.name(), i)

		// No report shows a Secret's data.
		if sameValue || sameField || e.Kind == SecretField && !removes {
			return true
		}
	}

	return false
}

// ownEdits returns the edits that the followed cluster did not get, apart from those of the chart.
func (d *changeEvidence) ownEdits(values []sharedValue, chart Names) []sourceEdit {
	return slices.DeleteFunc(slices.Clone(d.edits), func(e sourceEdit) bool {
		isValue := slices.ContainsFunc(values, func(value sharedValue) bool { return value.Digest == e.Digest })
		return isValue || e.shared || chart.Has(e.Digest.name())
	})
}

// areAccountedFor reports whether each of the values has an effect on this cluster's render that it also had in the
// followed cluster. A removal never is, because no field would show that the removal has changed it.
func (d *changeEvidence) areAccountedFor(values []sharedValue, chart Names) bool {
	return !slices.ContainsFunc(values, func(value sharedValue) bool {
		hasEffect := slices.ContainsFunc(d.fields.edits, func(e edit) bool { return d.hasSameEffect(e, []sharedValue{value}, chart) })
		return value.removes || !hasEffect
	})
}

// shows reports whether a rendered field has the value of an edit of the sources, as a word of its own.
func (d *changeEvidence) shows(field edit, value sourceEdit) bool {
	text := d.change.Rendered.Values[value.Digest]
	if text == "" || field.removes {
		return false
	}

	matches, _ := regexp.MatchString(`(^|[^\pL\d])`+regexp.QuoteMeta(text)+`($|[^\pL\d])`, field.Text) // invalid UTF-8 matches nothing

	return matches
}
