package promotion

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds the edits that a failure in the followed cluster belongs to.

// failedValues returns each value that the followed cluster got between a soaked release and a failure, with the index
// of the release that brought it.
func (f *facts) failedValues() map[Digest]int {
	failed := map[Digest]int{}
	soaked := completed(nil, namesOf(f.proposed))
	since := 0

	for i, r := range f.releases {
		switch _, complete := f.recordedSoak(i, time.Time{}); {
		case complete:
			soaked = r.fields.Content
			since = i + 1
		case r.FailedAt != nil:
			for k := i; k >= since; k-- {
				for value := range f.values(k).Difference(soaked) {
					failed[value] = k
				}
			}
		}
	}

	return failed
}

// rejectedEdits returns the edits that set a failed value, or change a field for which the followed cluster has one.
// culprit names the change that brought the first.
func (f *facts) rejectedEdits() (rejected []edit, culprit string) {
	failed := f.failedValues()
	recorded := f.change.Rejections[f.Cluster]
	failedFields := map[uint32]int{}

	if i := f.subject(); i >= 0 {
		for value := range f.values(i).Difference(f.running) {
			if k, has := failed[value]; has {
				failedFields[value.name()] = k
			}
		}
	}

	for _, e := range f.edits {
		k, has := failed[e.theirs]
		if !has {
			k, has = failedFields[e.theirs.name()]
		}

		if !has && !recorded.Has(e.Digest) {
			continue
		}

		rejected = append(rejected, e)

		// The followed cluster may have replaced the value since this one recorded the rejection.
		if !has {
			k, has = lastFailureOf(e.theirs.name(), failed)
		}

		if has && culprit == "" {
			culprit = f.describeRelease(k)
		}
	}

	// Release 0.12.0 has recorded only inputs.
	rejected = append(rejected, those(f.inputEdits(), func(e edit) bool {
		return recorded.Has(e.Digest) && !slices.ContainsFunc(rejected, func(other edit) bool { return other.Digest == e.Digest })
	})...)

	return rejected, cmp.Or(culprit, f.change.describeRejected())
}

// lastFailureOf returns the newest release that brought a failed value of a field.
func lastFailureOf(field uint32, failed map[Digest]int) (release int, found bool) {
	for value, k := range failed {
		if value.name() == field {
			release = max(release, k)
			found = true
		}
	}

	return release, found
}

// changeHasFailed reports whether the followed cluster got something with the change's commit, and that has failed.
func (f *facts) changeHasFailed() bool {
	i := f.subject()
	return i >= 0 && !f.gotNothing(i) && f.releases[i].asOf != "" && f.releases[i].FailedAt != nil
}

// inputEdits returns the edits of the add-on's inputs. The digest of a removal is the complement of the removed one.
func (f *facts) inputEdits() (edits []edit) {
	c := f.change
	proposed := sets.KeySet(c.Inputs)
	names := namesOf(proposed)

	for _, digest := range sets.List(proposed.SymmetricDifference(c.Running)) {
		if name, isNew := c.Inputs[digest]; isNew {
			edits = append(edits, edit{Field: Field{Digest: digest, Name: name}})
		} else if !names.Has(digest.name()) {
			edits = append(edits, edit{Field: Field{Digest: ^digest, Name: "a removal"}})
		}
	}

	return edits
}

// describeRelease names the change that brought release i.
func (f *facts) describeRelease(i int) string {
	r := f.releases[i]
	c := f.change

	hasSameInputs := slices.ContainsFunc(f.releases[:i], func(earlier release) bool { return earlier.Content == r.Content })
	if hasSameInputs && len(c.ConfigMaps) > 0 {
		return c.describeConfigMaps()
	}

	if commit := cmp.Or(r.inputs.ChangedBy, r.FirstCommit); commit != "" {
		return Change{FirstCommit: commit, SourceCommit: r.SourceCommit, Chart: r.Chart, Pinned: c.Pinned || c.SourceCommit == ""}.describe()
	}

	return c.describeRejected()
}
