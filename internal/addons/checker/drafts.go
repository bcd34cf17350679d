package checker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// This file describes the two renders of an add-on to the model of its cluster.

func (p trees) proposal(ctx context.Context, name string) follow.Proposal {
	old := p.old(name)
	a := p.current.find(name)
	out := follow.Proposal{Before: p.previous.draft(ctx, old, p.current.Against), After: p.current.draft(ctx, a, "the working copy")}

	switch {
	case a == nil:
		// An uninstall waits for the changes that arrive with it.
		out.Awaits = slices.DeleteFunc(p.names(func(t *tree) []*addon { return t.addons }), func(other string) bool {
			return p.current.find(other) == nil || p.isUntouched(ctx, other)
		})
	case a.Err != nil:
		out.Gate = follow.Prediction{Answer: follow.CannotTell, Reason: out.After.Unknown}
	default:
		out.Gate = p.current.gate(ctx, old, a, out)

		for _, dependency := range a.Definition.Spec.DependsOn {
			if p.current.find(dependency.Name) != nil && !p.isUntouched(ctx, dependency.Name) {
				out.Awaits = append(out.Awaits, dependency.Name)
			}
		}
	}

	return out
}

// draft returns nil if a is nil. where names the tree's version.
func (t *tree) draft(ctx context.Context, a *addon, where string) *follow.Draft {
	if a == nil {
		return nil
	}

	if a.Err != nil {
		return &follow.Draft{Spec: &addons.AddonSpec{}, Unknown: "it fails in " + where}
	}

	spec := &a.Definition.Spec
	files, _ := t.repository(ctx, spec.Source.Git) // the render has read them

	if spec.Source.OCI != nil {
		files = a.output.Artifact
	}

	return &follow.Draft{
		Version: follow.Version{Template: a.Template, Clusters: t.clusters, Cluster: t.cluster, Source: files, Chart: a.output.Revision},
		Spec:    spec, Set: t.stableSet(ctx, a), Unshown: a.output.Unshown, Variables: a.output.Variables,
		ConfigMaps: t.readBy(a), Unknown: t.missingFact(a),
	}
}

// missingFact says what a cluster would use to render an add-on, and the check lacks. It returns "" if there is nothing.
func (t *tree) missingFact(a *addon) string {
	spec := &a.Definition.Spec

	for _, from := range spec.ValuesFrom {
		if from.SecretRef != nil {
			return "it reads Secret " + from.SecretRef.Name
		}
	}

	for _, from := range cmp.Or(spec.Substitute, &addons.Substitute{}).From {
		if from.SecretRef != nil {
			return "it reads Secret " + from.SecretRef.Name
		}
	}

	for _, key := range follow.ConfigMaps(spec, "") {
		isIt := func(o manifest.Object) bool {
			return o.GetName() == key.Name && cmp.Or(key.Namespace, o.GetNamespace()) == o.GetNamespace()
		}

		if !slices.ContainsFunc(t.configMaps, isIt) {
			return "it reads ConfigMap " + key.Name + ", which no add-on supplies"
		}
	}

	if len(a.output.Encrypted) > 0 {
		return "it reads a SOPS file"
	}

	if _, isRange := promotion.RangeOf(&spec.Source); isRange && spec.Source.OCI != nil {
		return "its artifact's version is a range"
	} else if isRange {
		return "its chart's version is a range"
	}

	return ""
}

// stableSet returns an add-on's render as a cluster stores it. It masks random values, because an upgrade retains those.
func (t *tree) stableSet(ctx context.Context, a *addon) manifest.Set {
	set := a.output.Set
	set.Objects = slices.Clone(set.Objects)

	// A sync's render has no tests.
	set.Hooks = slices.DeleteFunc(slices.Clone(set.Hooks), func(h manifest.Hook) bool { return len(h.Events) == 0 || a.Definition.Spec.SkipHooks })

	for i, o := range set.Objects {
		set.Objects[i].Unstructured = a.withNamespace(o)
	}

	for i, hook := range set.Hooks {
		set.Hooks[i].Unstructured = a.withNamespace(hook.Object)
	}

	// The diff has found out whether the add-on has random values, unless both of its renders are equal.
	if deterministic, isKnown := t.renders.deterministic[a.Name]; isKnown && !deterministic {
		again, _ := t.renderOne(ctx, a) // after an error, the random values count as edits
		again.Set.Hooks = slices.DeleteFunc(again.Set.Hooks, func(h manifest.Hook) bool { return len(h.Events) == 0 })
		first := objectsAndHooks(set)
		second := objectsAndHooks(again.Set)

		for i := range min(len(first), len(second)) {
			hideRandom(nil, first[i].Object, a.withNamespace(second[i]).Object)
		}
	}

	return manifest.SecretData(set)
}

// gate returns what holds the change from old to a, apart from the followed clusters. old may be nil, or may have failed.
func (t *tree) gate(ctx context.Context, old, a *addon, drafts follow.Proposal) follow.Prediction {
	spec := &a.Definition.Spec

	if spec.Suspend {
		return follow.Prediction{Answer: follow.Waits, Reason: "it is suspended"}
	}

	if spec.ManualSync {
		return follow.Prediction{Answer: follow.NeedsApproval, Reason: "it has manualSync"}
	}

	if found := a.output.FindingsAfter(cmp.Or(old, &addon{}).output); len(found) > 0 {
		return follow.Prediction{Answer: follow.NeedsApproval, Reason: fmt.Sprintf("its plan has the finding %s; see the warnings", found[0].Kind)}
	}

	if old == nil || old.Err != nil {
		return follow.Prediction{}
	}

	before := objectsOf(old, source.Output{Set: drafts.Before.Set})
	after := objectsOf(a, source.Output{Set: drafts.After.Set})

	for _, o := range a.output.Set.Objects {
		switch {
		case len(a.immutableChanges(o, before, after)) == 0:
		case !a.replaces(o):
			return follow.Prediction{Answer: follow.Waits, Reason: fmt.Sprintf("an immutable field of %s blocks the sync", a.idOf(o))}
		case !a.replacesOnlyForcedJobs(before, after):
			return follow.Prediction{Answer: follow.NeedsApproval, Reason: fmt.Sprintf("the sync replaces %s", a.idOf(o))}
		}
	}

	return t.deletionGate(ctx, old, a, after)
}

// deletionGate is the part of gate that concerns the objects which a no longer has.
func (t *tree) deletionGate(ctx context.Context, old, a *addon, after objects) follow.Prediction {
	var inventory storage.Inventory
	for _, o := range old.output.Set.Objects {
		inventory = append(inventory, plan.Owned{ID: old.idOf(o)})
	}

	_, retained := t.deletions(ctx, old, a)

	switch mass := preview.MassDeletion(len(old.objectsExcept(after))-len(retained), inventory); {
	case len(a.output.Set.Objects) == 0 && len(inventory) > 0:
		return follow.Prediction{Answer: follow.Waits, Reason: "an empty render blocks the sync"}
	case mass != "":
		return follow.Prediction{Answer: follow.NeedsApproval, Reason: mass}
	default:
		return follow.Prediction{}
	}
}
