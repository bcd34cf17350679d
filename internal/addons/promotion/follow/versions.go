package follow

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/promotion"
)

// This file compares the edits that two clusters get.

// Version is an add-on as one cluster gets it from one commit. The zero value is an add-on that the cluster lacks.
type Version struct {
	Template *definition.Template
	// Clusters and Cluster are as for Template.Resolve.
	Clusters *definition.Clusters
	Cluster  string
	// Source has the files of source.git or source.oci, or is nil. Chart is what a version range or source.oci has
	// resolved to, or "".
	Source fs.FS
	Chart  string

	// own caches the inputs with the cluster's own variables. Only a Model sets it.
	own promotion.Inputs
}

// Edited is what a change does to an add-on in one cluster. Before is zero for an install.
type Edited struct{ Before, After Version }

// CompareEdits finds the inputs that have changed in either cluster, and those among them for which the clusters do not
// have the same text afterwards. A variable has changed only if its value has, so an install changes none.
func CompareEdits(ctx context.Context, ours, theirs Edited) promotion.Edits {
	all := promotion.Inputs{}

	read := func(v Version, variables *definition.Cluster) promotion.Content {
		inputs := v.inputs(ctx, variables)
		maps.Copy(all, inputs)

		return sets.KeySet(inputs)
	}

	ourInputs := read(ours.After, nil)
	theirInputs := read(theirs.After, nil)
	changed := promotion.Differing(read(ours.Before, nil), ourInputs).Union(promotion.Differing(read(theirs.Before, nil), theirInputs))

	// With this cluster's variables, the same text gives the same value.
	differing := promotion.Differing(ourInputs, theirInputs)
	otherText := promotion.Differing(ourInputs, read(theirs.After, ours.After.variables()))

	edits := promotion.Edits{Changed: all.Named(changed), Unshared: all.Named(changed.Intersection(differing).Intersection(otherText))}
	edits.SameChart = !slices.ContainsFunc(all.Named(differing), promotion.IsChartInput)

	for _, name := range sets.List(ours.changedVariables().Union(theirs.changedVariables())) {
		edits.Changed = append(edits.Changed, "the variable "+name)

		if ours.After.variables().Text(name) != theirs.After.variables().Text(name) {
			edits.Unshared = append(edits.Unshared, "the variable "+name)
		}
	}

	return edits
}

// changedVariables returns the variables that the new version reads, and whose values have changed.
func (e Edited) changedVariables() sets.Set[string] {
	changed := sets.New[string]()

	if e.Before.Template == nil || e.After.variables() == nil {
		return changed
	}

	for _, name := range e.After.Template.VariablesRead(e.After.variables()) {
		if e.Before.variables().Text(name) != e.After.variables().Text(name) {
			changed.Insert(name)
		}
	}

	return changed
}

// variables returns the cluster's entry in the clusters file, or nil.
func (v Version) variables() *definition.Cluster {
	if v.Clusters == nil {
		return nil
	}

	return v.Clusters.Find(v.Cluster)
}

// inputs returns the version's inputs with full digests, which must not leave the process. Unless variables is nil, the
// definition's placeholders are filled from those. The files are still the ones that the cluster's own definition names.
func (v Version) inputs(ctx context.Context, variables *definition.Cluster) promotion.Inputs {
	if v.Template == nil {
		return nil
	}

	if v.own != nil && (variables == nil || variables == v.variables()) {
		return v.own
	}

	own, _ := v.Template.Resolve(v.Clusters, v.Cluster, nil) // a deselected or invalid definition has no inputs
	if own == nil {
		return nil
	}

	var filled *definition.Definition
	if variables != nil {
		filled, _ = v.Template.Resolve(v.Clusters, v.Cluster, variables) // if a variable is missing, the texts differ anyway
	}

	d := newDigester(ctx, v.Source)
	d.exact = true
	d.sourceFiles(&own.Spec)
	d.definition(&cmp.Or(filled, own).Spec, v.Chart)

	return d.Inputs
}
