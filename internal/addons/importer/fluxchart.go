package importer

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// chartTemplate describes the source that Flux creates for a HelmRelease. Spec applies only to the default kind,
// HelmChart.
type chartTemplate struct {
	Kind string    `json:"kind"`
	Spec chartSpec `json:"spec"`
}

// chartSpec is the spec of a HelmChart, or of the template for one in a HelmRelease.
type chartSpec struct {
	Chart                    string           `json:"chart"`
	Version                  string           `json:"version"`
	SourceRef                fluxRef          `json:"sourceRef"`
	ReconcileStrategy        string           `json:"reconcileStrategy"`
	ValuesFiles              []string         `json:"valuesFiles"`
	IgnoreMissingValuesFiles bool             `json:"ignoreMissingValuesFiles"`
	Verify                   *json.RawMessage `json:"verify"`
}

// fluxChart sets the chart source of d, the add-on that is converted from the HelmRelease `a`.
func (im *importer) fluxChart(a *app, d *addon, spec helmReleaseSpec) {
	if spec.ChartRef == nil {
		im.inlineChart(a, d, spec.Chart)
		return
	}
	source := spec.ChartRef.resolve(a.namespace)
	switch o, found := im.find(a, source); {
	case source.kind != kindOCIRepository && source.kind != "HelmChart":
		a.refuse("its chart is in %s; charts must be in a Helm repository, a registry or git", source)
	case !found:
		a.refuse("%s was not found", source)
	case source.kind == kindOCIRepository:
		d.Spec.Source.Helm = im.ociChart(a, im.substituted(o), source.namespace)
	default:
		var chart chartSpec
		a.decode(im.substituted(o), &chart, "interval", "suspend", "apiVersion")
		im.helmChart(a, d, chart, source.namespace)
	}
}

// inlineChart converts the source that Flux would create from a HelmRelease's template.
func (im *importer) inlineChart(a *app, d *addon, template chartTemplate) {
	switch template.Kind {
	case "", kindHelmChart:
		im.helmChart(a, d, template.Spec, a.namespace)
	case kindOCIRepository:
		source := &unstructured.Unstructured{Object: map[string]any{"kind": kindOCIRepository, "spec": a.object.valueAt("spec", "chart", "spec")}}
		source.SetNamespace(a.namespace)
		source.SetName(a.namespace + "-" + a.name)
		d.Spec.Source.Helm = im.ociChart(a, object{Unstructured: source}, a.namespace)
	default:
		a.refuse("spec.chart.kind is %s; it must be HelmChart or OCIRepository", template.Kind)
	}
}

func (im *importer) helmChart(a *app, d *addon, chart chartSpec, namespace string) {
	if chart.Verify != nil {
		a.loseSignature("Flux", "the chart of "+a.String())
	}
	d.Spec.IgnoreMissingValuesFiles = chart.IgnoreMissingValuesFiles
	if len(chart.ValuesFiles) > 0 && !slices.ContainsFunc(chart.ValuesFiles, func(file string) bool {
		return path.Clean(file) == "values.yaml" || path.Clean(file) == path.Join(chart.Chart, "values.yaml")
	}) {
		a.note("valuesFiles are merged over the chart's values.yaml, which they replace in Flux")
	}
	source := chart.SourceRef.resolve(namespace)
	if source.kind != "HelmRepository" {
		im.gitChart(a, d, chart, source)
		return
	}
	o, found := im.find(a, source)
	if !found {
		a.refuse("%s was not found", source)
		return
	}
	var access sourceAccess
	a.decodeSource(im.substituted(o), &access, "type", "passCredentials")
	d.Spec.Source.Helm = &addons.HelmSource{Repo: access.URL, Chart: chart.Chart, Version: cmp.Or(chart.Version, "*")}
	d.setLogin(a.fluxLogin(o, source.namespace, access))
	for _, file := range chart.ValuesFiles {
		d.Spec.ValuesFiles = append(d.Spec.ValuesFiles, addons.ChartFilePrefix+path.Clean(file))
	}
	if len(chart.ValuesFiles) > 0 {
		a.keepVersionMetadata(d.Spec.Source.Helm, "the HelmChart's generation")
	}
}

func (im *importer) gitChart(a *app, d *addon, chart chartSpec, source ref) {
	r, ok := im.fluxRepository(a, source, chart.Chart)
	if !ok {
		return
	}
	d.Spec.Source.Git, d.checkout = im.gitSource(a, r, cmp.Or(chart.Chart, ".")), r.top.in
	for _, file := range chart.ValuesFiles {
		d.Spec.ValuesFiles = append(d.Spec.ValuesFiles, r.at(file).path)
	}
	if chart.ReconcileStrategy == "Revision" || len(chart.ValuesFiles) > 0 {
		a.note("Flux appends to the chart's version, so labels that show it will change, which needs allowAdoptChanges")
	}
}

func (im *importer) ociChart(a *app, o object, namespace string) *addons.HelmSource {
	var spec ociRepositorySpec

	a.decodeSource(o, &spec, "layerSelector")

	artifact := a.ociSource(o, namespace, spec)
	repo, chart := path.Split(artifact.Repo)
	helm := &addons.HelmSource{
		Repo: strings.TrimSuffix(repo, "/"), Chart: chart, Version: cmp.Or(artifact.Semver, strings.ReplaceAll(artifact.Tag, "_", "+")),
		Digest: artifact.Digest, CredentialsSecretRef: artifact.CredentialsSecretRef, Provider: artifact.Provider,
	}

	if _, err := semver.NewConstraint(helm.Version); err != nil && !unresolvedVariable.MatchString(helm.Version) {
		if helm.Version, _, _ = strings.Cut(a.deployedVersion(), "+"); helm.Version == "" {
			a.refuse("%s names no chart version; set ref.tag or ref.semver to one", o.ref())
		}
		a.note("the version is pinned to the deployed one, because %s names none", o.ref())
	}
	if !im.settings.noDigests {
		a.keepVersionMetadata(helm, "a digest")
	}
	return helm
}

// keepVersionMetadata preserves the build metadata ("+...") that Flux appends to a chart's version, by copying it
// from the deployed version into helm.VersionMetadata. Charts put the version in labels, so those labels would
// change without the metadata. If the deployed version is unknown, it adds a note for the user instead. `what`
// describes the metadata in that note, for example "a digest".
func (a *app) keepVersionMetadata(helm *addons.HelmSource, what string) {
	deployed := a.deployedVersion()
	if deployed == "" {
		a.note("Flux appends %s to the chart version; import from the cluster to preserve the labels that show it", what)
	} else if !strings.Contains(helm.Version, "+") || !strings.HasSuffix(deployed, strings.TrimPrefix(helm.Version, "v")) {
		_, helm.VersionMetadata, _ = strings.Cut(deployed, "+")
	}
}

// deployedVersion returns the chart version in a HelmRelease's status, if it has one.
func (a *app) deployedVersion() string {
	history, _, _ := unstructured.NestedSlice(a.object.Object, "status", "history")
	for _, item := range history {
		if entry, ok := item.(map[string]any); ok && entry["status"] == "deployed" {
			version, _ := entry["chartVersion"].(string)
			return version
		}
	}
	return a.object.stringAt("status", "lastAttemptedRevision")
}
