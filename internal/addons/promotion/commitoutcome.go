package promotion

import (
	"slices"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file finds how the changes that one commit made in the followed cluster have fared there.

// commitOutcome is the outcome of a commit in the followed cluster.
type commitOutcome struct {
	// standing is what the outcome means for this cluster's own edits from that commit. It is implied if the commit has not
	// failed there, and can no longer fail.
	standing standing
	// reported is true if the followed cluster's history has the commit's changes.
	reported bool
	// firstRender is the rendered version that a change to a supplied ConfigMap has caused, or -1.
	firstRender int
}

// trial is a change to the sources of an add-on or of its supplier, and a history of the add-on that shows its outcome.
type trial struct {
	*evidence
	delta

	// sources returns the changed sources as they were at one of the history's versions.
	sources func(version int) Content
	// from is the first version that can have the change.
	from int
	// retracted names the inputs whose edits from the same commit this cluster no longer has.
	retracted Names
}

// outcomeOfSources returns the outcome of a change to the add-on's own sources.
func (d *evidence) outcomeOfSources(change delta, retracted Names) commitOutcome {
	t := trial{evidence: d, delta: change.asTried(d.versions, retracted), retracted: retracted}
	t.sources = func(i int) Content { return d.versions[i].Content }

	return t.result()
}

// asTried omits the retracted inputs if no version has the whole change. The followed cluster may have read their next
// commit in the same poll.
func (d delta) asTried(versions []Version, retracted Names) delta {
	if slices.ContainsFunc(versions, func(v Version) bool { return v.Attempted && d.in(v.Content) }) {
		return d
	}

	return deltaOf(d.names.Difference(retracted), d.before, d.after)
}

// outcomeOfSupplied returns the outcome of a change to a supplier's sources, from the add-on's rendered history. No record says
// which ConfigMap a render has read, so the two histories are joined by their times.
func (d *evidence) outcomeOfSupplied(supplier *Addon, change delta, retracted Names) commitOutcome {
	all := Versions(&supplier.Content.ContentHistory)
	change = change.asTried(all, retracted)
	applied := slices.DeleteFunc(slices.Clone(all), func(v Version) bool { return !v.Attempted })

	newest := all[len(all)-1]
	if change.in(newest.Content) && !needsPerson(supplier) && (!newest.Attempted || d.isSettling(supplier)) {
		return commitOutcome{standing: pending, reported: true, firstRender: -1}
	}

	first, end := lastRun(len(applied), func(i int) bool { return change.in(applied[i].Content) })
	if first == end {
		return commitOutcome{standing: unreported, firstRender: -1}
	}

	appliedAt := func(version int) int {
		_, next := lastRun(len(applied), func(k int) bool { return !applied[k].At.After(d.versions[version].At.Time) })
		return next - 1
	}

	t := trial{evidence: d, delta: change, retracted: retracted, from: -1}
	t.sources = func(i int) Content { return applied[max(appliedAt(i), 0)].Content }

	// A render without a change of the add-on's own sources is the one that the ConfigMap has caused. Otherwise the two
	// changes may have been rendered together.
	for i, v := range slices.Backward(d.versions) {
		k := appliedAt(i)
		soon := v.At.Sub(applied[first].At.Time) <= d.Soak+SettleTime

		if k == first && d.isExternal(i) || first <= k && k < end && soon && (t.from < 0 || appliedAt(t.from) != first || !d.isExternal(t.from)) {
			t.from = i
		}
	}

	if t.from >= 0 {
		f := t.result()
		f.firstRender = t.from

		return f
	}

	// The change has not altered the render, unless the add-on had no chance to read it.
	brief := end < len(applied) && applied[end].At.Sub(applied[first].At.Time) < SettleTime
	if brief || !d.couldRenderAt(applied[first].At.Time) {
		return commitOutcome{standing: unreported, firstRender: -1}
	}

	return commitOutcome{reported: true, firstRender: -1}
}

// couldRenderAt reports whether the followed cluster's add-on would have tried a ConfigMap that changed at the given time.
// One that is rolled back waits for a change of its definition instead.
func (d *evidence) couldRenderAt(at time.Time) bool {
	_, next := lastRun(len(d.versions), func(i int) bool { return !d.versions[i].At.After(at) })

	return next > 0 && d.outcome(next-1) < rejected && d.theirs.Phase != addons.PhaseSuspended
}

// isExternal reports whether a rendered version came without a change of the add-on's sources.
func (d *evidence) isExternal(i int) bool { return i > 0 && d.sourceIndex(i) == d.sourceIndex(i-1) }

// lastRun returns the last consecutive indexes below n that satisfy has, from first up to but not including end.
func lastRun(n int, has presence) (first, end int) {
	for end = n; end > 0; end-- {
		if has(end - 1) {
			return has.since(end - 1), end
		}
	}

	return 0, 0
}

func (t trial) has(i int) bool { return i >= t.from && t.in(t.sources(i)) }

func (t trial) result() commitOutcome {
	if len(t.names) == 0 {
		return commitOutcome{firstRender: -1}
	}

	first, end := lastRun(len(t.versions), t.has)
	s := t.standingOfRun(first, end)

	return commitOutcome{standing: s, reported: s != unreported, firstRender: -1}
}

// standingOfRun judges the change by the last consecutive versions that have it.
func (t trial) standingOfRun(first, end int) standing {
	run := t.versions[first:end]
	tried := slices.ContainsFunc(run, func(v Version) bool { return v.Attempted || v.Failed })
	wasHealthy := slices.ContainsFunc(run, func(v Version) bool { return v.HealthySeconds > 0 })
	current := end == len(t.versions)

	// A return to values that have soaked, such as a revert, needs no second soak.
	failed := tried && !wasHealthy && t.outcome(end-1) >= rejected

	for i := range end {
		switch {
		case !t.has(i) || !t.outcome(i).hasSoaked() || i < first && failed:
		case t.workedAround(t.has, i):
			return repairedAlone
		default:
			return implied
		}
	}

	switch {
	case current && wasHealthy: // a later commit is to blame for any failure
		return min(t.outcome(end-1), pending)
	case current:
		return t.outcome(end - 1)
	case !tried:
		return unreported
	case wasHealthy:
		return implied
	}

	return t.standingOfRepair(end)
}

// standingOfRepair judges a change that has failed, and that the version with the given index no longer has.
func (t trial) standingOfRepair(from int) standing {
	repair := len(t.versions) - 1
	for i := from; i < len(t.versions); i++ {
		if t.outcome(i).hasSoaked() {
			repair = i
		}
	}

	now := t.sources(repair)
	undone := Differing(t.after, withNames(now, t.names))
	outcome := t.outcome(repair)

	switch inBoth := t.retracted.IsSuperset(undone); {
	case inBoth && outcome.hasSoaked():
		return repairedInBoth
	case inBoth && outcome <= pending:
		return outcome
	case outcome.hasSoaked() && !withNames(now, undone).Equal(withNames(t.before, undone)):
		return repairedAlone
	}

	return rejected
}
