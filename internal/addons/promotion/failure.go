package promotion

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds the edits that a failure in the followed cluster belongs to.

// failedValues returns each value that the followed cluster got between a soaked release and a failure, with the index
// of the release that brought it.
func (f *facts) failedValues(valuesOf func(int) Content) map[Digest]int {
	failed := map[Digest]int{}
	since := 0

	for i, r := range f.releases {
		if _, soaked := f.recordedSoak(i, time.Time{}); soaked {
			since = i + 1
		}

		for k := i; k >= since && r.FailedAt != nil; k-- {
			before := completed(nil, namesOf(valuesOf(k)))
			if since > 0 {
				before = valuesOf(since - 1)
			}

			for value := range valuesOf(k).Difference(before) {
				failed[value] = k
			}
		}
	}

	return failed
}

// failedEdits returns the edits that set a failed value, or change a field for which the followed cluster has one.
// culprit names the change that brought the first.
func (f *facts) failedEdits(edits []edit, running Content, valuesOf func(int) Content) (rejected []edit, culprit string) {
	failed := f.failedValues(valuesOf)
	failedFields := map[uint32]int{}

	if i := f.subject(); i >= 0 {
		for value := range valuesOf(i).Difference(running) {
			if k, has := failed[value]; has {
				failedFields[value.name()] = k
			}
		}
	}

	for _, e := range edits {
		k, has := failed[e.theirs]
		if !has {
			k, has = failedFields[e.theirs.name()]
		}

		if has && culprit == "" {
			culprit = f.describeRelease(k)
		}

		if has || f.change.Rejections[f.Cluster].Has(e.Digest) {
			rejected = append(rejected, e)
		}
	}

	return rejected, culprit
}

// rejectedEdits applies failedEdits to the rendered values, and to the inputs if they change a field that no report shows.
func (f *facts) rejectedEdits() (rejected []edit, culprit string) {
	rejected, culprit = f.failedEdits(f.edits, f.running, f.values)

	// Release 0.12.0 has recorded the rejections of all inputs.
	inputsOf := func(int) Content { return nil }
	if f.hasSecretEdits {
		inputsOf = f.inputsOf
	}

	running, _ := f.ownInputs()
	inputs, inputCulprit := f.failedEdits(f.inputEdits(), running, inputsOf)

	return slices.Concat(rejected, inputs), cmp.Or(culprit, inputCulprit, f.change.describe())
}

// changeHasFailed reports whether the followed cluster got something with the change's commit, and that has failed.
func (f *facts) changeHasFailed() bool {
	i := f.subject()
	return i >= 0 && !f.gotNothing(i) && f.releases[i].asOf != "" && f.releases[i].FailedAt != nil
}

// inputEdits returns the edits of the add-on's inputs. The digest of a removal is the complement of the removed one.
func (f *facts) inputEdits() (edits []edit) {
	running, proposed := f.ownInputs()

	for _, digest := range sets.List(proposed.Difference(running)) {
		if digest != absent(digest.name()) {
			edits = append(edits, edit{Field: Field{Digest: digest, Name: cmp.Or(f.change.Inputs[digest], "a ConfigMap key")}, theirs: digest})
			continue
		}

		for _, removed := range sets.List(withNames(running, sets.New(digest.name()))) {
			edits = append(edits, edit{Field: Field{Digest: ^removed, Name: "a removal"}, theirs: digest})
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

	followsBranch := c.SourceCommit != "" && !c.Pinned
	if commit := cmp.Or(r.inputs.ChangedBy, r.FirstCommit); commit != "" && !followsBranch {
		return fmt.Sprintf("commit %.7s", commit)
	}

	return c.describe()
}
