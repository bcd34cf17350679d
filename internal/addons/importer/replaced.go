package importer

import (
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func (a *app) isOperator() bool { return a.kind == kindResourceSet || a.kind == kindFluxInstance }

// isMerged reports whether the app shares an add-on with its parent or child.
func (a *app) isMerged() bool {
	return a.mergedInto != nil || a.parent != nil && a.parent.mergedInto == a
}

// replaces reports whether definitions take the place of o: an app, a source, or a Flux Operator object that
// deploys apps.
func (l *live) replaces(o object) bool {
	return o.isGitOpsObject() || o.group() == groupFluxOperator && l.byRef[o.ref()] != nil
}

// onlyDeploysApps reports whether the app is known to have no object that an add-on would have to manage.
func (l *live) onlyDeploysApps(a *app) bool {
	return len(a.contents) > 0 && !slices.ContainsFunc(a.contents, func(o object) bool { return !l.replaces(o) })
}

// omitReplaced removes from an app's add-ons the replaced objects that omitGitOpsObjects does not know: those of a
// Helm release, and the Flux Operator's. Otherwise the add-on would create them again after the hand-over.
func (a *app) omitReplaced() {
	known := addon{chart: true, contents: slices.Clone(a.contents)}
	var targets []addons.PatchTarget
	for _, child := range a.deploys {
		known.contents = append(known.contents, child.object)
		if child.isOperator() {
			targets = append(targets, addons.PatchTarget{Group: groupFluxOperator, Kind: child.kind, Name: child.name})
		}
	}
	if a.release.name != "" {
		targets = append(targets, gitOpsTargets(&known, a.kind)...)
		if len(a.contents) == 0 { // saved objects have no Helm records, so the Protect step knows only these
			a.contents = known.contents
		}
	}
	for _, d := range a.addons {
		for _, target := range targets {
			if d.chart {
				d.Spec.Patches = append(d.Spec.Patches, addons.Patch{Target: &target, Patch: deletePatch})
			} else {
				d.Spec.Omit = append(d.Spec.Omit, target)
			}
		}
	}
}
