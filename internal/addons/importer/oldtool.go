package importer

import (
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
)

const (
	fluxItself = "Flux itself"
	argoItself = "Argo CD itself"

	uninstallGuide = "docs/addons/migration.md#uninstall-the-old-tool"

	// These kinds exclude the Namespace, ConfigMaps and Secrets, because definitions read those.
	fluxKinds = "Deployment|Service|ServiceAccount|NetworkPolicy|ResourceQuota|(Cluster)?Role(Binding)?"
	argoKinds = fluxKinds + "|StatefulSet|Job|PodDisruptionBudget|HorizontalPodAutoscaler"
	kindCRD   = "CustomResourceDefinition"
)

// toolCharts maps the charts that install Argo CD or Flux to what they install.
var toolCharts = map[string]string{"argo-cd": argoItself, "flux2": fluxItself, "flux-operator": fluxItself, "flux-instance": fluxItself}

// toolComponents selects the objects that disappear when the old tool is uninstalled. An add-on would install them
// again, or fail for lack of their kinds.
var toolComponents = []struct {
	what   string
	target addons.PatchTarget
	// An app's status lists objects without labels. If it has this controller, these names stand in for a label.
	controller, names string
}{
	{
		// Many of Flux's names are too common to select by. flux uninstall uses this label too.
		what: fluxItself, target: addons.PatchTarget{Kind: fluxKinds, LabelSelector: "app.kubernetes.io/part-of=flux"},
		controller: "kustomize-controller",
		names: "(source|kustomize|helm|notification|image-.*)-controller|source-watcher|webhook-receiver|allow-(egress|scraping|webhooks)|" +
			"(critical-pods|crd-controller|cluster-reconciler|flux-edit|flux-view).*",
	},
	{what: fluxItself, target: addons.PatchTarget{Kind: kindCRD, Name: `.*\.((toolkit|extensions)\.fluxcd|fluxcd\.controlplane)\.io`}},
	{what: fluxItself, target: addons.PatchTarget{Kind: fluxKinds, Name: "flux-operator(-.*)?"}},
	{what: fluxItself, target: addons.PatchTarget{Group: groupFluxOperator, Kind: kindFluxInstance}},
	{what: "Flux's alerts and receivers", target: addons.PatchTarget{Group: "notification.toolkit.fluxcd.io"}},
	{what: "Flux's image automation", target: addons.PatchTarget{Group: "image.toolkit.fluxcd.io"}},
	{what: argoItself, target: addons.PatchTarget{
		Kind: argoKinds,
		Name: "(.*-)?argo-?cd-(application(set)?-controller|(commit-|dex-|repo-)?server|metrics|notifications-controller|redis(-.*)?)" +
			"(-metrics|-network-policy|-hpa)?",
	}},
	// Only exact names count, because users name their tokens and dashboards after Argo CD's components.
	{what: argoItself, target: addons.PatchTarget{
		Kind: "ConfigMap|Secret",
		Name: "argocd-((cmd-params|cmp|gpg-keys|notifications|rbac|ssh-known-hosts|styles|tls-certs)-)?cm|argocd-(notifications-)?secret|" +
			"(.*-)?argo-?cd-redis-.*configmap",
	}},
	{what: argoItself, target: addons.PatchTarget{Kind: kindCRD, Name: `(applications|applicationsets|appprojects)\.argoproj\.io`}},
	{what: argoItself, target: addons.PatchTarget{Group: groupArgo, Kind: "ArgoCD"}},
}

// toolObjects describes the old tool's share of some objects.
type toolObjects struct {
	what    string
	targets []addons.PatchTarget
	// only is set if an add-on would have no other object.
	only bool
}

// omitOldTool removes Argo CD and Flux themselves from the add-ons of an Application or Kustomization.
func (im *importer) omitOldTool(a *app) {
	a.addons = slices.DeleteFunc(a.addons, func(d *addon) bool {
		helm := d.Spec.Source.Helm
		if helm != nil && toolCharts[helm.Chart] != "" {
			return im.skipsTool(a, toolCharts[helm.Chart])
		}

		// The status of an Application with several sources does not say which source has an object.
		contents := d.contents
		if !d.inspected && helm == nil {
			contents = a.contents
		}

		found := im.findTool(contents)
		if found.what == "" {
			return false
		}

		if found.only && d.inspected {
			return im.skipsTool(a, found.what)
		}

		// Argo CD is often installed by a chart in git, which looks like a folder without a checkout.
		mayBeChart := d.mayBeChart && d.inspected
		d.omit(found.targets, d.chart || mayBeChart)
		a.note("the import leaves out %s (%s)", found.what, uninstallGuide)

		return false
	})

	if len(a.addons) > 0 {
		a.skipped = ""
	}
}

// skipsRelease reports whether a Helm release gets no add-on, because its chart is that of Argo CD or Flux. Any other
// chart is imported whole, because an adoption prunes the objects that the release has and the add-on lacks.
func (im *importer) skipsRelease(a *app, chart string) bool {
	if toolCharts[chart] != "" {
		return im.skipsTool(a, toolCharts[chart])
	}

	if found := im.findTool(a.contents); found.what != "" {
		a.note("its chart includes %s; remove that before you uninstall the tool (%s)", found.what, uninstallGuide)
	}

	return false
}

// skipsTool reports whether to drop an add-on that has only the old tool, and records the reason. A user who wants to
// retain the tool names its app. Naming a parent does not count, because that is how its children are selected.
func (im *importer) skipsTool(a *app, what string) bool {
	if slices.ContainsFunc(im.names, a.is) && len(a.children) == 0 {
		a.note("it deploys %s; remove the add-on before you uninstall the tool (%s)", what, uninstallGuide)
		return false
	}

	// The report shows the note if the app has another add-on, and otherwise the reason.
	a.skipped = "the import leaves out " + what + " (" + uninstallGuide + ")"
	a.note("%s", a.skipped)

	return true
}

// findTool ignores the objects that definitions replace, because no add-on has those either.
func (im *importer) findTool(contents []object) (found toolObjects) {
	var objects []manifest.Object

	for _, o := range contents {
		replaced := im.live != nil && im.live.replaces(o)
		if !replaced && !o.isGitOpsObject() {
			objects = append(objects, manifest.Object{Unstructured: o.Unstructured})
		}
	}

	var what []string

	for _, c := range toolComponents {
		targets := []addons.PatchTarget{c.target}
		if c.controller != "" && slices.ContainsFunc(contents, func(o object) bool { return o.GetName() == c.controller }) {
			targets = append(targets, addons.PatchTarget{Kind: c.target.Kind, Name: c.names})
		}

		rest, _ := folder.Omit(objects, targets) // cannot fail: the targets are literals
		if len(rest) < len(objects) {
			what = appendNew(what, c.what)
			found.targets = append(found.targets, c.target)
			objects = rest
		}
	}

	return toolObjects{what: strings.Join(what, ", "), targets: found.targets, only: len(objects) == 0}
}
