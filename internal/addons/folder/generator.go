package folder

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
)

const chartGeneratorKind = "HelmChartInflationGenerator"

// chartGenerator is the configuration of kustomize's built-in chart generator.
type chartGenerator struct {
	types.HelmGlobals
	types.HelmChart
}

// inflateGenerators renders the chart generators in k.Generators into files, which it adds to k.Resources. Other
// generators remain. Unlike helmCharts, a generator inherits neither helmGlobals nor the namespace.
func (e *expander) inflateGenerators(at location, k *types.Kustomization) error {
	var remaining []string
	for _, entry := range k.Generators {
		charts, others, err := splitGenerators(at, entry)
		if err != nil {
			return fmt.Errorf("generators: %w", err)
		}
		if len(charts) == 0 {
			remaining = append(remaining, entry)
			continue
		}
		remaining = append(remaining, others...)
		for _, chart := range charts {
			file, err := e.inflate(at, cmp.Or(chart.ChartHome, types.HelmDefaultHome), chart.HelmChart)
			if err != nil {
				return fmt.Errorf("generators: chart %s: %w", chart.Name, err)
			}
			k.Resources = append(k.Resources, file)
		}
	}
	k.Generators = remaining
	return nil
}

// splitGenerators returns the chart generators in an entry of generators, and its other documents as inline
// configurations. It returns nothing for an entry that cannot be read, because buildFS.admit reports that.
func splitGenerators(at location, entry string) (charts []chartGenerator, others []string, _ error) {
	data := []byte(entry)
	if !strings.ContainsAny(entry, ":\n") && !path.IsAbs(entry) {
		data, _ = at.peek(path.Join(at.dir, entry))
	}
	documents, err := manifest.Values(entry, data)
	if err != nil {
		return nil, nil, nil
	}
	for _, document := range documents {
		text, err := yaml.Marshal(document)
		if err != nil {
			return nil, nil, err
		}
		fields, _ := document.(map[string]any)
		if fields["apiVersion"] != konfig.BuiltinPluginApiVersion || fields["kind"] != chartGeneratorKind {
			others = append(others, string(text))
			continue
		}
		var chart chartGenerator
		if err := yaml.Unmarshal(text, &chart); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", chartGeneratorKind, err)
		}
		charts = append(charts, chart)
	}
	return charts, others, nil
}
