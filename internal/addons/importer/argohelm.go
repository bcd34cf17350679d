package importer

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/render"
)

type argoHelm struct {
	ReleaseName             string             `json:"releaseName"`
	Namespace               string             `json:"namespace"`
	ValueFiles              []string           `json:"valueFiles"`
	IgnoreMissingValueFiles bool               `json:"ignoreMissingValueFiles"`
	Values                  string             `json:"values"`
	ValuesObject            map[string]any     `json:"valuesObject"`
	Parameters              []addons.Parameter `json:"parameters"`
	SkipCRDs                bool               `json:"skipCrds"`
	SkipSchemaValidation    bool               `json:"skipSchemaValidation"`
	KubeVersion             string             `json:"kubeVersion"`
	APIVersions             []string           `json:"apiVersions"`
}

// repositoryChart sets the add-on's source to a chart in a Helm repository or an OCI registry.
func (c *sourceConverter) repositoryChart() {
	s := c.source
	repo, chart := strings.TrimSuffix(s.RepoURL, "/"), s.Chart
	switch {
	case !strings.Contains(repo, "://"):
		repo = "oci://" + repo
	case !isOCI(repo):
	case chart == "":
		c.requireChartArtifact()
		repo, chart = path.Split(repo)
	case path.Base(repo) == chart: // an oci:// URL names the chart itself
		repo, chart = path.Split(repo)
	}
	c.addon.suffix = cmp.Or(s.Name, path.Base(chart))
	c.addon.Spec.Source.Helm = &addons.HelmSource{
		Repo: strings.TrimSuffix(repo, "/"), Chart: chart, Version: cmp.Or(s.TargetRevision, "*"),
		CredentialsSecretRef: c.app.copyCredentials(c.argoCredentials(s.RepoURL)),
	}
}

// chartURL matches the URLs of repositories that are named after charts, such as oci://docker.io/bitnamicharts/nginx.
var chartURL = regexp.MustCompile(`(charts?|helm)([-_./]|$)`)

// requireChartArtifact refuses an oci:// source without `chart`, unless there is evidence that it is a chart.
func (c *sourceConverter) requireChartArtifact() {
	switch {
	case c.sourceType(location{}) == "Helm", c.namesHelm():
	case chartURL.MatchString(c.source.RepoURL):
		c.app.note("%s is taken for a chart because of its name; an import from the cluster knows", identity(c.source.RepoURL))
	default:
		c.app.refuse("%s may be a chart or an OCI artifact of manifests; import from the cluster, or if it is a chart, set helm.releaseName", identity(c.source.RepoURL))
	}
}

// namesHelm reports whether the source has the key helm, even if the import uses none of the settings in it.
func (c *sourceConverter) namesHelm() bool {
	spec, _ := c.app.object.Object["spec"].(map[string]any)
	sources, _ := spec["sources"].([]any)

	return slices.ContainsFunc(append([]any{spec["source"]}, sources...), func(source any) bool {
		fields, _ := source.(map[string]any)
		return fields["repoURL"] == c.source.RepoURL && fields["helm"] != nil
	})
}

// helm carries over the settings of a chart. For a chart in a folder, r is its repository or artifact.
func (c *sourceConverter) helm(r repository) {
	h, d := c.source.Helm, c.addon
	d.chart, d.values = true, h.ValuesObject
	d.Spec.ReleaseName, d.Spec.SkipSchemaValidation = cmp.Or(h.ReleaseName, c.app.name), h.SkipSchemaValidation
	d.Spec.IgnoreMissingValuesFiles = h.IgnoreMissingValueFiles
	if h.SkipCRDs {
		d.Spec.CRDs = addons.CRDsSkip
	}
	if h.Namespace != "" && h.Namespace != d.Spec.Namespace {
		c.app.refuse("helm.namespace differs from the destination's namespace")
	}
	if h.KubeVersion != "" || len(h.APIVersions) > 0 {
		c.app.note("the chart sees the cluster's version and APIs instead of helm.kubeVersion and helm.apiVersions")
	}
	if h.ValuesObject == nil {
		var err error

		d.values, err = c.parseValues("helm.values", []byte(h.Values))
		if err != nil {
			c.app.refuse("helm.values: %v", err)
		}
	}
	for _, p := range h.Parameters {
		p.Value = c.expandEnv(p.Value)
		d.Spec.Parameters = append(d.Spec.Parameters, p)
	}
	c.valueFiles(r)
}

// valueFiles converts the source's values files to spec.valuesFiles. An add-on can read from only one git
// repository and revision, so a file from any other is copied into the definition's inline values instead. All
// later files are copied too, to keep their precedence: inline values override spec.valuesFiles.
func (c *sourceConverter) valueFiles(chart repository) {
	d := c.addon
	var copied map[string]any
	for _, name := range c.source.Helm.ValueFiles {
		r, file := c.locate(chart, name)
		if r.url == "" {
			file = addons.ChartFilePrefix + file
		} else if _, hasFiles := d.Spec.Source.Folder(); !hasFiles {
			d.Spec.Source.Git, d.checkout, chart = c.gitSource(c.app, r, ""), r.top.in, r
		}
		if copied == nil && (r.url == "" || identity(r.url) == identity(chart.url) && r.revision == chart.revision) {
			d.Spec.ValuesFiles = append(d.Spec.ValuesFiles, file)
			continue
		}

		values, err := c.readValues(location{r.top.in, file})
		if err != nil && (!errors.Is(err, fs.ErrNotExist) || !d.Spec.IgnoreMissingValuesFiles) {
			c.app.refuse("values file %s: %v", name, err)
		}
		copied = render.Merge(copied, values)
		c.app.note("the values of %s are copied into the definition, because the chart is in another repository", name)
	}
	d.values = render.Merge(copied, d.values)
}

// locate returns the repository and path of an entry in helm.valueFiles. The repository is the zero value for a
// file inside a chart from a Helm repository or registry.
func (c *sourceConverter) locate(chart repository, name string) (repository, string) {
	if strings.Contains(name, "://") || strings.ContainsAny(name, "*?[") {
		c.app.refuse("values file %s: URLs and patterns are not supported", name)
	}
	first, rest, _ := strings.Cut(name, "/")
	if i := slices.IndexFunc(c.spec.Sources, func(s argoSource) bool { return s.Ref != "" && "$"+s.Ref == first }); i >= 0 {
		if c.addon.isArtifact() || isOCI(c.spec.Sources[i].RepoURL) {
			c.app.refuse("values file %s: an OCI artifact cannot share values files with another source; move the values to helm.valuesObject", name)
			return repository{}, name
		}

		r := c.argoRepository(c.spec.Sources[i])
		return r, r.at(c.expandEnv(rest)).path
	}
	if name = c.expandEnv(name); chart.url == "" || c.source.Chart != "" {
		return repository{}, path.Clean("./" + name)
	}
	if !path.IsAbs(name) {
		name = path.Join(c.source.Path, name)
	}
	return chart, chart.at(name).path
}

func (c *sourceConverter) readValues(file location) (map[string]any, error) {
	if file.in == nil {
		return nil, errors.New("it is in another repository than the chart; pass --checkout with a checkout of it")
	}
	text, err := fs.ReadFile(file.in.files, file.path)
	if err != nil {
		return nil, err
	}

	return c.parseValues(file.path, text)
}

func (c *sourceConverter) parseValues(name string, text []byte) (map[string]any, error) {
	if err := c.expansion.Read(text).Err; err != nil {
		return nil, err
	}

	if _, ignored := render.ValuesDocuments(text, false); ignored {
		c.app.note("only the first YAML document of %s is copied, as Helm 3 reads no others", name)
	}
	return render.Values(text)
}
