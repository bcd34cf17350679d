package promotion

import (
	"cmp"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file lets an add-on's inputs stand for the fields that a secret input hides.

// readInputs sets the stand-ins. If the change alters a hidden field, they count as rendered values in every rule.
func (f *facts) readInputs() {
	c := f.change
	running := f.standInsOf(c.Running, c.RunningKeys)
	proposed := f.standInsOf(sets.KeySet(c.Inputs), c.Keys)
	known := Content{}

	for i, r := range f.releases {
		f.releases[i].standIns = f.standInsOf(r.inputs.Content, r.Keys)
		known = known.Union(f.releases[i].standIns)
	}

	names := namesOf(known.Union(running).Union(proposed))
	running = completed(running, names)
	f.proposedInputs = completed(proposed, names)

	for i, r := range f.releases {
		f.releases[i].standIns = completed(r.standIns, names)
	}

	if !f.countsInputs() {
		return
	}

	f.known = f.known.Union(known)
	f.running = f.running.Union(running)
	f.proposed = f.proposed.Union(f.proposedInputs)

	for i, r := range f.releases {
		f.releases[i].fields.Content = r.fields.Content.Union(r.standIns)
	}

	shown := map[uint32]string{}
	for digest, name := range c.Inputs {
		shown[digest.name()] = name
	}

	for _, digest := range sets.List(f.proposedInputs.Difference(running)) {
		field := Field{Digest: digest, Kind: PlainField, Name: cmp.Or(shown[digest.name()], "a ConfigMap key or a removed input")}
		f.edits = append(f.edits, edit{Field: field, theirs: digest})
	}
}

// countsInputs is false for an add-on with too many inputs to record, because all would seem to be new.
func (f *facts) countsInputs() bool {
	return len(f.hiddenEdits) > 0 && (f.change.Running != nil || f.change.Installs)
}

// standInsOf returns one value for each input and key, apart from the chart, which is a value already, and an artifact's
// digest, for which its files count. An input has a digest for each file that sets it. Their sum also changes if one of
// them is removed, and differs if one is overridden.
func (f *facts) standInsOf(inputs Content, keys []addons.SuppliedKeys) Content {
	sums := map[uint32]uint32{}
	for digest := range withKeys(inputs, keys) {
		sums[digest.name()] += digest.value()
	}

	for digest, name := range f.change.Inputs {
		if IsChartInput(name) || name == ArtifactInput {
			delete(sums, digest.name())
		}
	}

	values := Content{}
	for name, sum := range sums {
		values.Insert(Digest(name)<<32 | Digest(sum))
	}

	return values
}

// lacksHiddenValues reports whether this cluster does not get an input that release i has, and that changed a hidden field
// in one of the releases from first to i.
func (f *facts) lacksHiddenValues(first, i int) bool {
	lacking := f.releases[i].standIns.Difference(f.proposedInputs)

	for k := max(first, 1); k <= i; k++ {
		r := f.releases[k]
		before := f.releases[k-1]

		if r.HiddenChanges != before.HiddenChanges && r.standIns.Difference(before.standIns).Intersection(lacking).Len() > 0 {
			return true
		}
	}

	return false
}
