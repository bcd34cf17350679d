package importer

import (
	"cmp"
	"slices"
	"strings"
)

const (
	kindHelmChart     = "HelmChart"
	kindInputProvider = "ResourceSetInputProvider"
)

// sourceResources maps the kinds of Flux source that fetch on request to kubectl resource names.
var sourceResources = map[string]string{
	kindGitRepository: "gitrepositories." + groupSource,
	kindOCIRepository: "ocirepositories." + groupSource,
	"HelmRepository":  "helmrepositories." + groupSource,
	kindHelmChart:     "helmcharts." + groupSource,
	"Bucket":          "buckets." + groupSource,
	anyGenerator.kind: "artifactgenerators." + groupArtifacts,
	kindInputProvider: "resourcesetinputproviders." + groupFluxOperator,
}

// resumeCommand returns the command line that resumes a retained parent, whose apps `gone` were handed over.
// Every tool caches its sources, and a parent that synced a cached revision would create those apps again.
// The line therefore fetches the sources first, and stops if that fails.
func (h *handover) resumeCommand(a *app, gone []*app) string {
	// The parent's sync can undo the pause of the parents below it, so their sources must be current too.
	parents := appsWhere(withDescendants(a), func(d *app) bool { return h.retained[d] && slices.Contains(h.affected, d) })
	steps := h.refreshes(parents)
	settings := a.resume()
	switch {
	case a.kind == kindApplication:
		// In the same patch as the end of the pause, so that no comparison can precede the request. A sync that the
		// pause interrupted would continue at its own revision, and the status predates the edit.
		settings = append(settings, set("hard", "metadata", annotations, "argocd.argoproj.io/refresh"),
			set(nil, "operation"), set(nil, "status", "operationState"), set("Unknown", "status", "sync", "status"))
	case a.kind == kindApplicationSet && len(gone) > 0:
		// The set would restore the finalizers of Applications that it has not deleted yet.
		wait := []string{"wait", "--for=delete", "--timeout=10m", resources[kindApplication]}
		for _, child := range gone {
			wait = append(wait, child.name)
		}
		steps = append(steps, h.kubectl(a.namespace, wait...))
	}
	steps = append(steps, h.patch(a, settings))

	// The edit may be in the manifest of the next parent, as in its values. Only this parent's sync delivers it.
	if a.kind == kindApplication && len(parents) > 1 && a.object.valueAt("spec", "syncPolicy", "automated") != nil {
		steps = append(steps, h.kubectl(a.namespace, "wait", "--for=jsonpath={.status.sync.status}=Synced", "--timeout=5m", resources[a.kind], a.name))
	}
	return strings.Join(steps, " && ")
}

// refreshes returns the commands that make ApplicationSets and Flux bypass their caches for the given parents.
func (h *handover) refreshes(parents []*app) (commands []string) {
	annotate := func(r ref, resource, annotation string) string {
		return h.kubectl(r.namespace, "annotate", "--overwrite", fluxManager, resource, r.name, annotation)
	}
	var sources []ref
	for _, a := range parents {
		if a.kind == kindApplicationSet {
			commands = append(commands, annotate(a.ref, resources[a.kind], "argocd.argoproj.io/application-set-refresh=true"))
		}
		sources = h.live.appendSources(sources, a.ref, map[ref]bool{})
	}
	if len(sources) > 0 {
		commands = append(commands, `now=$(date +%s)`)
	}
	// As flux reconcile does: a source reports the request that it handled last, and then whether the fetch succeeded.
	for _, r := range sources {
		wait := func(condition string) string {
			return h.kubectl(r.namespace, "wait", "--timeout=5m", sourceResources[r.kind], r.name, "--for="+condition)
		}
		commands = append(commands, annotate(r, sourceResources[r.kind], "reconcile.fluxcd.io/requestedAt=")+`"$now"`,
			wait("jsonpath={.status.lastHandledReconcileAt}=")+`"$now"`, wait("condition=Ready"))
	}
	return commands
}

// appendSources appends the Flux sources that r reads, and r if it is a source itself. Each follows its own sources.
func (l *live) appendSources(sources []ref, r ref, visited map[ref]bool) []ref {
	if visited[r] {
		return sources
	}
	visited[r] = true
	o, found := l.objects[r]
	for _, source := range l.sourcesOf(r) {
		sources = l.appendSources(sources, source, visited)
	}
	// A HelmRepository of type oci has no index, and handles no requests.
	if sourceResources[r.kind] == "" || found && o.stringAt("spec", "type") == "oci" {
		return sources
	}
	return appendNew(sources, r)
}

// sourcesOf returns the Flux sources that an app or a source reads directly.
func (l *live) sourcesOf(r ref) (sources []ref) {
	if r.kind == "ExternalArtifact" {
		return l.generatorOf(r)
	}
	o, found := l.objects[r]
	if !found || o.group() == groupArgo {
		return nil
	}
	var spec struct {
		generatorSpec
		SourceRef  fluxRef       `json:"sourceRef"`
		ChartRef   fluxRef       `json:"chartRef"`
		InputsFrom []fluxRef     `json:"inputsFrom"`
		Chart      chartTemplate `json:"chart"`
		Include    []struct {
			Repository fluxRef `json:"repository"`
		} `json:"include"`
	}
	(&app{}).decode(o, &spec)
	add := func(kind string, source fluxRef) {
		if source.Name != "" {
			source.Kind = cmp.Or(source.Kind, kind)
			sources = append(sources, source.resolve(r.namespace))
		}
	}
	add("", spec.SourceRef)
	add("", spec.ChartRef)
	if from := spec.Chart.Spec.SourceRef; from.Name != "" {
		add("", from)
		add(kindHelmChart, fluxRef{Namespace: from.Namespace, Name: r.namespace + "-" + r.name})
	}

	if spec.Chart.Kind == kindOCIRepository {
		add(kindOCIRepository, fluxRef{Name: r.namespace + "-" + r.name})
	}
	for _, include := range spec.Include {
		add(kindGitRepository, include.Repository)
	}
	for _, source := range spec.Sources {
		add("", source.fluxRef)
	}
	for _, provider := range spec.InputsFrom {
		add(kindInputProvider, provider)
	}
	return sources
}

// generatorOf returns the ArtifactGenerator that creates an ExternalArtifact, if there is one.
func (l *live) generatorOf(artifact ref) []ref {
	for r, o := range l.objects {
		var spec generatorSpec
		if r.kind == anyGenerator.kind && r.namespace == artifact.namespace {
			(&app{}).decode(o, &spec)
		}
		for _, created := range spec.Artifacts {
			if created.Name == artifact.name {
				return []ref{r}
			}
		}
	}
	return nil
}
