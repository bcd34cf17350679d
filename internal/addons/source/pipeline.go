package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// pipeline runs the stages that Sources.Render and Offline.Render share: fetch, decrypt, build, substitute and
// merge values. The caller then renders the chart, and calls pipelineOutput.patch. The Content function also uses
// a pipeline, but runs only the build stage.
type pipeline struct {
	pipelineOutput

	in *inputs
	// repository is nil without source.git and source.oci.
	repository fs.FS
	// commit is that of repository, or the artifact's digest, if it is known.
	commit string
	// fetcher is nil if charts may not be downloaded.
	fetcher *charts.Fetcher
	remote  folder.Remote
	helm    *inflater
	// generated holds the random values in the Secrets of helmCharts.
	generated []string
	// substituted counts the bytes that variables have added.
	substituted int
	// decrypted has the decrypted values and files of the folder as keys. For a file, the value is its ciphertext.
	decrypted map[string][]byte
	// unsubstituted holds the folder's objects as they were before substitution, if there was any.
	unsubstituted []manifest.Object
	// useSecretInParent is set only in substituteJob.
	useSecretInParent func(value []byte) ([]byte, error)
}

// pipelineOutput is the result of running a pipeline.
type pipelineOutput struct {
	// spec is the add-on's spec, with variables substituted.
	spec addons.AddonSpec
	// chart is nil if the add-on has only a folder of manifests.
	chart  *Package
	values map[string]any
	// helm4 is set if the chart's values are read as by Helm 4.
	helm4 bool
	// folder is empty if the add-on has only a chart. folder.Text is the output of `kustomize build`. A stage that
	// modifies the objects sets it to nil, because the text would no longer match them.
	folder   folder.Result
	warnings []string
	// variablesRead names the variables that substitution has looked up, whether or not they are defined.
	variablesRead sets.Set[string]
	// findings are those of the warnings that describe harm. See findings.go.
	findings []harmgate.Finding
	// sensitive holds the secret values to mask. inflated caches the rendered helmCharts of a kustomization. Both
	// are copied to the fields of the same names in the resulting manifest.Set.
	sensitive [][]byte
	inflated  map[string]string
	// encrypted has a digest of each SOPS file that was decrypted or redacted, by name. encryptedOrder has those digests
	// in the order of reading, which decides between two values files.
	encrypted      map[string]string
	encryptedOrder []string

	secretUse
}

// run executes the stages for the named add-on. It adds the secrets that it finds to p.in.secrets.
func (p *pipeline) run(ctx context.Context, name string) error {
	p.rerun = p.rerunner(name)
	p.helm4 = render.IsHelm4(p.spec.HelmVersion) && !p.in.legacy
	chartDir, dir, err := layout(p.spec.Source, p.repository)
	if err != nil {
		return err
	}
	if err := p.fetchChart(ctx, chartDir); err != nil {
		return err
	}
	if err := p.build(ctx, dir); err != nil {
		return err
	}
	if err := p.decryptSecrets(); err != nil {
		return err
	}
	p.warnOfOverrides(name, chartDir, dir)

	if err := p.substitute(ctx); err != nil {
		return err
	}

	p.markInflatedSecrets()

	if err := p.mergeValues(ctx); err != nil {
		return err
	}
	return p.selectObjects()
}

// layout returns the repository folders that hold the chart and the manifests. Each is "" if there is none.
func layout(from addons.AddonSource, repository fs.FS) (chart, manifests string, err error) {
	dir, hasFiles := from.Folder()

	switch beside := from.Manifests(); {
	case !hasFiles && from.Helm == nil:
		return "", "", errNoSource
	case dir == "":
		return "", "", nil
	case folder.IsChart(repository, dir) && from.Helm != nil:
		return "", "", fetch.Permanent("%s is a chart, and an add-on has only one: remove source.helm or source.git.path", dir)
	case folder.IsChart(repository, dir):
		return dir, beside, nil
	case beside != "":
		return "", "", fetch.Permanent("source.git.manifests requires a Helm chart in path, and %s is not one", dir)
	default:
		return "", dir, nil
	}
}

// fetchChart downloads the chart from source.helm, or packs it from the git folder dir, and stores it in p.chart.
// If p.chart is already set, it uses that chart instead. It then applies source.helm.versionMetadata.
func (p *pipeline) fetchChart(ctx context.Context, dir string) (err error) {
	var chart Package
	from := p.spec.Source.Helm
	switch {
	case p.chart != nil:
		chart = *p.chart
	case from != nil:
		chart, err = FetchChart(ctx, p.fetcher, from, p.in.credentials)
	case dir != "":
		chart, err = p.packChart(ctx, dir)
	default:
		return nil
	}
	if err == nil && from != nil && from.VersionMetadata != "" {
		chart, err = withVersionMetadata(chart, from.VersionMetadata)
	}
	p.chart = &chart
	return err
}

func (p *pipeline) packChart(ctx context.Context, dir string) (Package, error) {
	files, err := folder.Chart(ctx, p.repository, dir)
	if err != nil {
		return Package{}, err
	}
	if values, ok := files["values.yaml"]; ok {
		if files["values.yaml"], _, err = p.decrypt(path.Join(dir, "values.yaml"), values); err != nil {
			return Package{}, err
		}

		if err := render.TryYAML(ctx, path.Join(dir, "values.yaml"), files["values.yaml"]); err != nil {
			return Package{}, err
		}

		_, _ = p.parseValues(path.Join(dir, "values.yaml"), files["values.yaml"]) // for its warning; the render reports an error
	}

	return pack(ctx, p.fetcher, p.in, files)
}

// withVersionMetadata repackages a chart with the build metadata of its version (the part after +) replaced.
func withVersionMetadata(chart Package, metadata string) (Package, error) {
	unpacked, err := render.Archive(chart.Archive)
	if err != nil {
		return chart, err
	}
	files := folder.ChartFiles(unpacked.Files())
	var fields map[string]any
	version, err := render.ArchiveVersion(chart.Archive)
	if err = errors.Join(err, fileutil.LargeYAML.Unmarshal(files["Chart.yaml"], &fields)); err != nil {
		return chart, err
	}
	core, _, _ := strings.Cut(version, "+")
	fields["version"] = core + "+" + metadata
	if files["Chart.yaml"], err = yaml.Marshal(fields); err != nil {
		return chart, err
	}
	chart.content += "+" + metadata
	chart.Archive, err = files.Archive()
	return chart, err
}

// addSecrets registers secrets to be masked in this render's errors, and wherever its objects are shown later.
func (p *pipeline) addSecrets(secrets ...[]byte) {
	p.sensitive = append(p.sensitive, secrets...)
	p.in.secrets = append(p.in.secrets, maskable(secrets)...)
}

func (p *pipeline) build(ctx context.Context, dir string) (err error) {
	if dir == "" {
		if p.spec.Kustomize != nil || len(p.spec.Omit) > 0 {
			p.warn("kustomize and omit are ignored because the add-on has no folder of manifests")
		}
		return nil
	}

	if p.helm != nil {
		p.helm.pipeline = p
	}

	p.folder, err = p.buildFolder(ctx, dir)
	p.warnings = append(p.warnings, p.folder.Warnings...)
	p.warnOfKustomizePatches()

	return err
}

func (p *pipeline) warnOfOverrides(name string, dirs ...string) {
	for _, dir := range dirs {
		if dir != "" {
			p.warnings = append(p.warnings, folder.ArgoOverrides(p.repository, dir, name)...)
		}
	}
}

// selectObjects applies spec.omit and spec.kustomize.commonMetadata to the folder's objects.
func (p *pipeline) selectObjects() (err error) {
	before := len(p.folder.Objects)
	if p.folder.Objects, err = folder.Omit(p.folder.Objects, p.spec.Omit); err != nil {
		return err
	}
	if len(p.folder.Objects) == 0 && p.chart == nil {
		return fmt.Errorf("%w after spec.omit", folder.ErrEmpty)
	}
	if len(p.folder.Objects) != before {
		p.folder.Text = nil
	}
	if k := p.spec.Kustomize; k != nil && k.CommonMetadata != nil {
		for i, o := range p.folder.Objects {
			p.folder.Objects[i] = o.WithMetadata(k.CommonMetadata.Labels, k.CommonMetadata.Annotations)
		}
		p.folder.Text = nil
	}
	if p.spec.Substitute == nil {
		p.warnOfVariables()
	}
	return nil
}

func (p *pipelineOutput) warn(format string, args ...any) {
	if message := fmt.Sprintf(format, args...); !slices.Contains(p.warnings, message) {
		p.warnings = append(p.warnings, message)
	}
}

// combine adds the folder's objects to the given set, which is the chart's output, or empty if there is no chart.
// If spec.namespaceMetadata is set, it also ensures that the result has the add-on's Namespace, with that
// metadata.
func (p *pipelineOutput) combine(set manifest.Set) manifest.Set {
	set.Objects = slices.Clone(set.Objects)
	for _, o := range p.folder.Objects {
		o.Folder = p.chart != nil
		set.Objects = append(set.Objects, o)
	}
	m := p.spec.NamespaceMetadata
	if m == nil {
		return set
	}
	set = manifest.WithNamespace(set, p.spec.Namespace, createdNamespace)
	for i, o := range set.Objects {
		if o.GetAPIVersion() == "v1" && o.GetKind() == "Namespace" && o.GetName() == p.spec.Namespace {
			o.Shared = false
			set.Objects[i] = o.WithMetadata(m.Labels, m.Annotations)
		}
	}
	return set
}

// patch applies spec.patches and spec.images, as the last stage. Patches may select objects by namespace, so the
// caller must first resolve the objects' namespaces with manifest.Place.
func (p *pipelineOutput) patch(ctx context.Context, set manifest.Set) (_ manifest.Set, uses []harmgate.PatchUse, err error) {
	if len(p.spec.Patches)+len(p.spec.Images) == 0 {
		return set, nil, nil
	}

	// A variable can insert such bytes, and the transfer to the child would replace them.
	if i := slices.IndexFunc(p.spec.Patches, func(patch addons.Patch) bool { return !utf8.ValidString(patch.Patch) }); i >= 0 {
		return set, nil, fetch.Permanent("spec.patches[%d] is not UTF-8 text", i)
	}

	out, err := patchJob.Call(ctx, patchInput{jsonSet(set), p.spec.Patches, p.spec.Images}, nil)

	return manifest.Set(out.Set), out.Uses, err
}

// withStoredFields returns set with its Sensitive and Inflated fields filled in.
func (p *pipelineOutput) withStoredFields(set manifest.Set) manifest.Set {
	set.Sensitive, set.Inflated = distinct(maskable(p.sensitive)), p.inflated
	return set
}
