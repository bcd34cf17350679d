package render

import (
	"fmt"
	"regexp"
	"slices"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
)

// helm4Function matches the error for a template function that Helm 4 added.
var helm4Function = regexp.MustCompile(`function "(mustTo(?:Yaml|Toml|Duration)|duration(?:Seconds|Milliseconds|Microseconds|Nanoseconds|Minutes|Hours|Days|Weeks|RoundTo|TruncateTo))" not defined`)

// explainHelmVersion adds a hint to a template error that may be caused by the Helm version.
func explainHelmVersion(err error, c *chart.Chart, req Request) error {
	if m := helm4Function.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%w: %s needs Helm 4, and Fairlead renders with the engine of Helm %s; use a chart version that supports Helm 3", err, m[1], helmVersion)
	}
	if req.HelmVersion == "" && mentionsHelm.MatchString(err.Error()) && len(filesOf(c, checksHelmVersion)) > 0 {
		return fmt.Errorf("%w (the chart sees Helm %s; set spec.helmVersion or --helm-version to report another version)", err, helmVersion)
	}
	return err
}

var (
	mentionsHelm      = regexp.MustCompile(`(?i)\bhelm\b`)
	checksHelmVersion = regexp.MustCompile(`\.HelmVersion\b`)
)

// mergeDocuments adds the later documents of values.yaml to the defaults of c and its subcharts, as Helm 4 does.
func mergeDocuments(c *chart.Chart) error {
	if i := slices.IndexFunc(c.Raw, func(f *chart.File) bool { return f.Name == chartutil.ValuesfileName }); i >= 0 {
		documents, _ := ValuesDocuments(c.Raw[i].Data, true)
		c.Values = nil
		for _, document := range documents {
			values, err := HelmValues(document)
			if err != nil {
				return fmt.Errorf("values.yaml of chart %s: %w", c.Name(), err)
			}
			c.Values = Merge(c.Values, values)
		}
	}
	for _, sub := range c.Dependencies() {
		if err := mergeDocuments(sub); err != nil {
			return err
		}
	}
	return nil
}

// dropNullDefaults removes the null defaults that Helm 4 leaves out when it merges the given values into c.
func dropNullDefaults(c *chart.Chart, given map[string]any) {
	defaults := withoutNulls(c.Values)
	for key := range given {
		// A top-level null must stay, so that a null in the given values removes the key. So must the nulls that a
		// chart passes to a subchart, whose defaults they remove.
		isSubchart := slices.ContainsFunc(c.Dependencies(), func(sub *chart.Chart) bool { return sub.Name() == key })
		if value, ok := c.Values[key]; ok && (value == nil || isSubchart) {
			defaults[key] = value
		}
	}
	c.Values = defaults
	for _, sub := range c.Dependencies() {
		inherited, _ := Merge(defaults, given)[sub.Name()].(map[string]any)
		dropNullDefaults(sub, inherited)
	}
}

// withoutNulls returns a copy, because the aliases of a subchart share its values.
func withoutNulls(values map[string]any) map[string]any {
	out := make(map[string]any, len(values))
	for key, value := range values {
		if nested, ok := value.(map[string]any); ok {
			value = withoutNulls(nested)
		}
		if value != nil {
			out[key] = value
		}
	}
	return out
}

// FilesMatching returns the files of a packaged chart and its subcharts whose content matches.
func FilesMatching(archive []byte, pattern *regexp.Regexp) ([]string, error) {
	s, err := Archive(archive)
	if err != nil {
		return nil, err
	}
	c, err := s.parse()
	if err != nil {
		return nil, err
	}
	return filesOf(c, pattern), nil
}

func filesOf(c *chart.Chart, pattern *regexp.Regexp) []string {
	var names []string
	for _, f := range c.Raw {
		if pattern.Match(f.Data) {
			names = append(names, c.ChartFullPath()+"/"+f.Name)
		}
	}
	for _, sub := range c.Dependencies() {
		names = append(names, filesOf(sub, pattern)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
