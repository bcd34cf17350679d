package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	kyaml "sigs.k8s.io/kustomize/kyaml/yaml"
	"sigs.k8s.io/kustomize/kyaml/yaml/merge2"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
)

// Helm renders the helmCharts of kustomizations.
type Helm interface {
	// Pull downloads a chart.
	Pull(ctx context.Context, repo, name, version string) (ChartFiles, error)
	// Template returns the objects and hooks that `helm template` would print for the given values files. It
	// takes the release name and other flags from options, but not the values.
	Template(ctx context.Context, chart ChartFiles, values [][]byte, options types.HelmChart) ([]manifest.Object, error)
}

// inflateCharts renders each of the helmCharts of k into a file, and adds that file to k.Resources. It then
// removes the charts from k, and does the same for the chart generators.
func (e *expander) inflateCharts(at location, k *types.Kustomization, namespace string) error {
	if e.Helm == nil {
		return nil
	}
	legacy, globals := types.SplitHelmParameters(k.HelmChartInflationGenerator)
	home := cmp.Or(cmp.Or(k.HelmGlobals, &globals).ChartHome, types.HelmDefaultHome)
	for _, chart := range slices.Concat(k.HelmCharts, legacy) {
		chart.Namespace = cmp.Or(chart.Namespace, namespace)
		file, err := e.inflate(at, home, chart)
		if err != nil {
			return fmt.Errorf("helmCharts: chart %s: %w", chart.Name, err)
		}
		k.Resources = append(k.Resources, file)
	}
	k.HelmCharts, k.HelmChartInflationGenerator, k.HelmGlobals = nil, nil, nil
	return e.inflateGenerators(at, k)
}

func (e *expander) inflate(at location, home string, chart types.HelmChart) (file string, err error) {
	files, err := e.chartFiles(at, home, chart)
	if err != nil {
		return "", err
	}
	values, err := e.chartValues(at, files, chart)
	if err != nil {
		return "", err
	}
	objects, err := e.Helm.Template(at.ctx, files, values, chart)
	if err != nil {
		return "", err
	}
	var text []byte
	for _, o := range objects {
		// This annotation stops kustomize from applying the kustomization's namespace to the chart's objects.
		document, err := yaml.Marshal(o.WithMetadata(nil, map[string]string{konfig.HelmGeneratedAnnotation: "true"}).Object)
		if err != nil {
			return "", err
		}
		text = append(append(text, "---\n"...), document...)
	}
	return e.add(at, path.Base(chart.Name)+".yaml", text)
}

// chartFiles returns the files of a chart. Like kustomize, it uses a copy in the chartHome folder if there is
// one, and pulls the chart otherwise.
func (e *expander) chartFiles(at location, home string, chart types.HelmChart) (ChartFiles, error) {
	if chart.Name == "" {
		return nil, errors.New("name is missing")
	}
	if chart.Repo != "" && chart.Version != "" {
		home = path.Join(home, chart.Name+"-"+chart.Version)
	}
	dir := path.Join(at.dir, home, chart.Name)
	_, _, err := at.resolve(dir)
	switch {
	case err == nil:
		return at.chart(dir, 0)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case chart.Repo == "":
		return nil, fmt.Errorf("%s does not exist, and no repo is set", dir)
	}
	return e.Helm.Pull(at.ctx, chart.Repo, chart.Name, chart.Version)
}

// chartValues returns the values files that kustomize passes to Helm.
func (e *expander) chartValues(at location, files ChartFiles, chart types.HelmChart) (values [][]byte, err error) {
	first := files["values.yaml"]
	if chart.ValuesFile != "" {
		if first, err = e.valuesFile(at, chart.ValuesFile); err != nil {
			return nil, err
		}
	}
	if len(chart.ValuesInline) > 0 {
		if first, err = mergeInline(first, chart); err != nil {
			return nil, fmt.Errorf("valuesInline: %w", err)
		}
	}
	values = append(values, first)
	for _, name := range chart.AdditionalValuesFiles {
		data, err := e.valuesFile(at, name)
		if err != nil {
			return nil, err
		}
		values = append(values, data)
	}
	return values, nil
}

func (e *expander) valuesFile(at location, name string) (data []byte, err error) {
	if isURL(name) && e.Remote != nil {
		data, err = e.download(at, name)
	} else {
		name = path.Join(at.dir, name)
		data, err = at.file(name)
	}
	if err != nil {
		return nil, err
	}

	return data, RejectStandIns(name, data)
}

// mergeInline combines valuesInline with the values file according to valuesMerge.
func mergeInline(file []byte, chart types.HelmChart) ([]byte, error) {
	var fields map[string]any
	if yaml.Unmarshal(file, &fields) != nil { // the parse error is dropped, because it may quote a secret
		return nil, errors.New("the values file is not a YAML map")
	}
	under, underErr := kyaml.FromMap(fields)
	over, overErr := kyaml.FromMap(chart.ValuesInline)
	if err := errors.Join(underErr, overErr); err != nil {
		return nil, err
	}
	switch chart.ValuesMerge {
	case "replace":
		return yaml.Marshal(chart.ValuesInline)
	case "merge":
		under, over = over, under
	case "", "override":
	default:
		return nil, errors.New("valuesMerge must be merge, override or replace")
	}
	merged, err := merge2.Merge(over, under, kyaml.MergeOptions{})
	if err != nil {
		return nil, err
	}
	return merged.MarshalJSON()
}
