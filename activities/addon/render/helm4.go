package render

import (
	"fmt"
	"regexp"
	"slices"

	"helm.sh/helm/v3/pkg/chart"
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
