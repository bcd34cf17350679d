package importer

import (
	"maps"
	"slices"

	"example.com/fairlead/internal/addons/manifest"
)

const (
	groupFluxOperator = "fluxcd.controlplane.io"
	// minSharedNote is how many apps must have the same note for the report to print it once instead of per
	// app.
	minSharedNote = 5
)

// noteFluxOperator warns of objects that continue to need Flux after the hand-over.
func (im *importer) noteFluxOperator(a *app) {
	for _, o := range a.contents {
		if o.group() != groupFluxOperator || o.GetKind() == kindFluxInstance {
			continue
		}
		a.note("it deploys Flux Operator objects, which still need Flux; a ResourceSet's dependsOn must not name an app that the hand-over deletes")
		if im.live == nil && o.GetKind() == kindResourceSet {
			a.gap("the apps of ResourceSet %s are unknown; import from the cluster", o.GetName())
		}
	}
}

// refuseHooksOfChart refuses an Application whose chart has objects that only Argo CD runs as hooks, or skips. Helm and
// Flux apply those as regular objects too, so their apps lose nothing.
func (a *app) refuseHooksOfChart(d *addon) {
	if a.kind != kindApplication || !d.chart {
		return
	}

	for _, o := range d.contents {
		annotations := o.GetAnnotations()
		if annotations["argocd.argoproj.io/hook"] != "" && annotations["helm.sh/hook"] == "" && !manifest.IsArgoHook(manifest.Object{Unstructured: o.Unstructured}) {
			a.refuse("%s would be applied as a regular object, because argocd.argoproj.io/hook is ignored in a chart except on a Job or Pod; "+
				"add helm.sh/hook to its template, or remove the object or that annotation", o.ref())
		}
	}
}

// noteUnread reports an artifact, or a git source whose files are in none of the checkouts.
func (a *app) noteUnread(d *addon) {
	if artifact := d.Spec.Source.OCI; artifact != nil {
		a.note("its artifact %s was not read, so any apps that it deploys are not imported", identity(artifact.Repo))
		a.gap("the apps in OCI artifacts are unknown; import from the cluster")
	}

	if git := d.Spec.Source.Git; d.checkout == nil && git != nil && d.Spec.Source.Helm == nil {
		a.note("its source %s was not read, so any apps that it deploys are not imported; add a checkout of it with -f", identity(git.Repo))
		a.gap("%s was not read; add a checkout of it with -f, or for a fork add that URL as a git remote", identity(git.Repo))
	}
}

// sharedNotes returns the notes that at least minSharedNote imported apps have, each with its number of apps.
func sharedNotes(apps []*app) map[string]int {
	counts := map[string]int{}
	for _, a := range apps {
		if a.imported() && a.mergedInto == nil {
			for _, note := range slices.Compact(slices.Sorted(slices.Values(a.notes))) {
				counts[note]++
			}
		}
	}
	maps.DeleteFunc(counts, func(_ string, n int) bool { return n < minSharedNote })
	return counts
}
