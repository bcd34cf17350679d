package promotion

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/mask"
)

// This file says whether a release covers a change. Each gap is a phrase that completes the followed cluster's name, and
// is empty if there is none. None depends on the release's health.

// gap says why release i does not cover the change.
func (f *facts) gap(i int) string {
	if gap := f.gapOfImages(i); gap != "" {
		return gap
	}

	if f.change.Installs {
		return f.gapOfInstall(i)
	}

	if reverted := f.revertedAfter(i); len(reverted) > 0 {
		return "has reverted " + fieldNames(reverted)
	}

	for _, since := range f.releases[i].since {
		if since.onlyChartInGit() && f.chartHidesEdits(since.base, i) {
			return "has not run the effect of " + f.change.describe() + " on a field that depends on a secret input"
		}

		if f.hasSameEdits(i, since) {
			return f.gapOfSameEdits(i, since)
		}
	}

	if gap := f.gapOfValues(i, f.edits); gap != "" {
		return gap
	}

	// No report shows a Secret's data, and one byte of a credential may match by chance.
	hidden := len(f.hiddenEdits) > 0 && !f.countsInputs() || slices.ContainsFunc(f.edits, func(e edit) bool { return e.Kind == CredentialField })
	if (hidden || len(f.edits) == 0) && !f.hasChangedInputs(i) {
		return "has not run the same edits as " + f.change.describe() + ", whose effect no report shows"
	}

	return ""
}

// gapOfInstall applies the rule for a first install: the same inputs, apart from variables.
func (f *facts) gapOfInstall(i int) string {
	r := f.releases[i]

	switch {
	case len(r.since) > 0 && len(r.since[0].Unshared) > 0:
		return "runs the add-on with other inputs: " + firstNames(r.since[0].Unshared)
	case len(r.since) > 0 && !r.since[0].SameChart:
		return "runs the add-on with another chart"
	case len(r.since) > 0:
		return ""
	case r.inputs.Content.Equal(sets.KeySet(f.change.Inputs)) && withKeys(nil, r.Keys).Equal(withKeys(nil, f.change.Keys)):
		return ""
	}

	return "runs the add-on with other inputs"
}

// hasSameEdits is the first way to cover a change. Both clusters have the same text for each input that has changed in
// either, and that has changed the same rendered fields.
func (f *facts) hasSameEdits(i int, since editsSince) bool {
	if len(since.Changed) == 0 || len(since.Unshared) > 0 || !since.SameChart {
		return false
	}

	if since.onlyChartInGit() {
		return f.chartHasSameEffect(since.base, i)
	}

	return since.onlyChart() || Differing(f.running, f.proposed).Equal(f.changedThere(since.base, i))
}

// changedThere returns the fields that have changed in the followed cluster between two releases. If an edit adds the
// first key to `data: {}` there, and an override has filled that map here, only the key counts. So does its removal.
func (f *facts) changedThere(from, to int) Names {
	edited := make([]Field, len(f.edits))

	for k, e := range f.edits {
		edited[k] = e.Field
	}

	r := f.change.Rendered
	neverEmpty := f.mapsOf(edited).Intersection(f.mapsOf(r.Running)).Intersection(f.mapsOf(r.Proposed))

	return Differing(f.values(from), f.values(to)).Difference(neverEmpty.Difference(Differing(f.running, f.proposed)))
}

// mapsOf returns the followed cluster's names for the maps that contain the fields.
func (f *facts) mapsOf(fields []Field) Names {
	names := Names{}

	for _, field := range fields {
		for _, empty := range field.Within {
			names.Insert(f.translate(Field{Digest: empty, Part: field.Part, Kind: PlainField}).name())
		}
	}

	return names
}

// gapOfSameEdits requires that the followed cluster got its own values for the changed fields by an upgrade.
func (f *facts) gapOfSameEdits(i int, since editsSince) string {
	edits := f.edits

	// A new version from a repository may change a field that the followed cluster overrides.
	if chart := those(edits, func(e edit) bool { return e.theirs == f.chart }); since.onlyChart() && !since.onlyChartInGit() && len(chart) > 0 {
		edits = chart
	}

	upgraded := namesOf(f.upgradedValues(i).Intersection(f.values(i)))
	known := namesOf(f.known)

	return gapOfUpgrade(those(edits, func(e edit) bool { return known.Has(e.theirs.name()) && !upgraded.Has(e.theirs.name()) }))
}

// gapOfValues is the second way to cover a change. The release has the value of each edit, and this cluster will have
// each value that the followed cluster got with or after the first of those.
func (f *facts) gapOfValues(i int, edits []edit) string {
	if lacking := f.lacking(i, edits); len(lacking) > 0 {
		return f.describeLacking(f.byContainer(i, lacking))
	}

	required := those(edits, func(e edit) bool { return !e.explained })
	upgraded := f.upgradedValues(i)

	if gap := gapOfUpgrade(those(required, func(e edit) bool { return !upgraded.Has(e.theirs) })); gap != "" {
		return gap
	}

	first := 0
	for first < i && len(f.lacking(first, required)) == len(required) {
		first++
	}

	// A whole text may have a line of each cluster's own, and a new object each cluster's own name.
	mayDiffer := namesOf(f.nameValues())

	for _, e := range those(edits, func(e edit) bool { return e.explained }) {
		mayDiffer.Insert(e.theirs.name())
	}

	missing := f.values(i).Difference(f.values(max(first-1, 0))).Difference(f.proposed)
	if len(required) > 0 && (len(namesOf(missing).Difference(mayDiffer)) > 0 || f.lacksHiddenValues(first, i)) {
		return "has run " + fieldNames(required) + " only together with values that this cluster does not get"
	}

	return ""
}

func (f *facts) describeLacking(lacking []edit) string {
	if e := lacking[0]; e.Kind <= TagField && !f.known.Has(e.theirs) {
		return "has not run " + e.Name + " yet"
	} else if e.Kind <= TagField {
		return "did not run " + e.Name + " as of " + f.change.describe()
	}

	return fmt.Sprintf("has not run this cluster's value of %s, nor the same edits with the same effect", fieldNames(lacking))
}

func gapOfUpgrade(installed []edit) string {
	if len(installed) == 0 {
		return ""
	}

	return "has no record of an upgrade to " + fieldNames(installed) + ", and an install runs no upgrade hook"
}

// nameValues returns the words of the names of this cluster's objects and containers.
func (f *facts) nameValues() Content {
	names := slices.DeleteFunc(slices.Clone(f.change.Rendered.Proposed), func(field Field) bool { return field.Kind != NameField })

	return translated(names, f.translate)
}

// upgradedValues returns the values that the followed cluster got by an upgrade, up to release i.
func (f *facts) upgradedValues(i int) Content {
	values := Content{}

	for k := 1; k <= i; k++ {
		if f.releases[k].Upgrade {
			values = values.Union(f.values(k).Difference(f.values(k - 1)))
		}
	}

	return values
}

// hasChangedInputs reports whether git has changed some inputs, and release i has all that are new and none that are gone.
func (f *facts) hasChangedInputs(i int) bool {
	proposed := sets.KeySet(f.change.Inputs)
	changed := Differing(f.change.Running, proposed)

	return len(changed) > 0 && withNames(f.releases[i].inputs.Content, changed).Equal(withNames(proposed, changed))
}

// revertedAfter returns the edits whose fields the followed cluster has since returned to what it had before release i.
func (f *facts) revertedAfter(i int) []edit {
	now := f.values(f.newest())
	changed := Differing(f.values(i), now)
	returned := sets.New[uint32]()

	for k := range i {
		returned = returned.Union(changed.Difference(Differing(f.values(k), now)))
	}

	return those(f.edits, func(e edit) bool { return returned.Has(e.theirs.name()) })
}

// unrunEdits returns the edits that no pod of release i has run, with their workload. ranSince is when a pod began to run
// the last of the others, if that was after the release became healthy.
func (f *facts) unrunEdits(i int) (edits []edit, workload string, ranSince time.Time) {
	for _, u := range f.theirs.Unrun {
		part := PartID(mask.GeneratedSuffix.ReplaceAllString(u.Input, ""))
		affected := those(slices.Concat(f.edits, f.hiddenEdits), func(e edit) bool {
			return e.InputOf != 0 && (part == e.InputOf || part == f.paired[e.InputOf] || u.Input == addons.AnyInput)
		})

		switch {
		case len(affected) == 0, u.From.After(f.releases[i].fields.At.Time):
		case u.Until != nil:
			ranSince = slices.MaxFunc([]time.Time{ranSince, u.Until.Time}, time.Time.Compare)
		default:
			edits = append(edits, affected...)
			workload = strings.Replace(u.Workload, addons.AnyInput, "some workloads", 1)
		}
	}

	return edits, workload, ranSince
}

// isOwnChange reports whether the change is, apart from what release i covers, an edit for this cluster alone or a first
// install with overrides. It returns the edits that the followed cluster has not tested.
func (f *facts) isOwnChange(i int) (own []edit, is bool) {
	c := f.change
	tried := f.triedValues()
	known := namesOf(f.known)

	// A chart, an artifact or an image can always be tried in the followed cluster first.
	isShared := func(e edit) bool {
		isVersion := e.Kind <= TagField && known.Has(e.theirs.name())
		return isVersion || tried.Has(e.theirs) && !c.Installs
	}
	shared := those(f.edits, isShared)
	own = f.byContainer(i, f.lacking(i, those(f.edits, func(e edit) bool { return !isShared(e) })))

	if lacksChart := f.chart != 0 && !f.values(i).Has(f.chart); lacksChart || f.lacksArtifact(i) || f.gapOfImages(i) != "" {
		return nil, false
	}

	if c.Installs {
		return own, f.hasSoaked(i) && len(f.lacking(i, shared)) == 0
	}

	// The records cannot show what became of a change that is older than they are.
	if f.sharesCommits && f.base < 0 || c.HeldFor > f.Report.Time.Sub(f.releases[0].StartedAt.Time) {
		return nil, false
	}

	if f.failedBesideSupplier {
		return nil, false
	}

	if f.gotNothing(i) && len(shared) == 0 {
		return own, true
	}

	failed := f.base >= 0 && slices.ContainsFunc(f.releases[f.base+1:i+1], func(r release) bool { return r.FailedAt != nil })

	return own, !failed && f.hasSoaked(i) && len(f.revertedAfter(i)) == 0 && f.gapOfValues(i, shared) == ""
}

// triedValues returns the values that the followed cluster has rendered, except those that all its releases have.
func (f *facts) triedValues() Content {
	tried := f.known.Clone()
	constant := f.values(0)

	for i := range f.releases {
		tried = tried.Union(f.values(i))
		constant = constant.Intersection(f.values(i))
	}

	return tried.Difference(constant)
}
