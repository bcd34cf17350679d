package render

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"

	"example.com/fairlead/internal/pkg/text"
)

// ErrMissing means that a chart lacks some of its dependencies.
var ErrMissing = errors.New("dependencies are missing in the charts folder")

// parse returns a new copy of the chart. Each render needs its own copy, because Helm modifies the chart.
func (s *Source) parse() (*chart.Chart, error) {
	c, err := loader.LoadFiles(s.files)
	if err != nil {
		return nil, fmt.Errorf("parse the chart: %w", err)
	}
	sortSubcharts(c)
	if t := c.Metadata.Type; t != "" && t != "application" {
		return nil, fmt.Errorf("chart %s is of type %s, which cannot be installed: use a chart that depends on it", c.Name(), t)
	}
	// Like Helm, require even the disabled dependencies to be present.
	return c, s.checkDependencies(c, c.Metadata.Dependencies)
}

// sortSubcharts sorts the subcharts at every depth. Helm loads them in random order, which would make the order of
// their CRDs differ between renders.
func sortSubcharts(c *chart.Chart) {
	slices.SortStableFunc(c.Dependencies(), func(a, b *chart.Chart) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), cmp.Compare(a.Metadata.Version, b.Metadata.Version))
	})
	for _, sub := range c.Dependencies() {
		sortSubcharts(sub)
	}
}

// checkDependenciesDeep checks the dependencies at every depth, whereas Helm checks only the first level. The
// caller has already removed the disabled dependencies from c, so only the enabled ones are checked.
func (s *Source) checkDependenciesDeep(c *chart.Chart) error {
	if err := s.checkDependencies(c, c.Metadata.Dependencies); err != nil {
		return err
	}
	for _, sub := range c.Dependencies() {
		if err := s.checkDependenciesDeep(sub); err != nil {
			return err
		}
	}
	return nil
}

// checkDependencies returns an error if a dependency is absent or has the wrong version. Helm accepts a wrong
// version, but then ignores the dependency's settings.
func (s *Source) checkDependencies(c *chart.Chart, wanted []*chart.Dependency) error {
	var names []string
	for _, d := range wanted {
		if d != nil && !slices.ContainsFunc(c.Dependencies(), func(have *chart.Chart) bool { return satisfies(have, d) }) {
			names = append(names, strings.TrimSpace(d.Name+" "+lockedVersion(c, d)))
		}
	}
	if len(names) == 0 {
		return nil
	}
	dir := cmp.Or(s.dir, "DIR") + strings.TrimPrefix(c.ChartFullPath(), c.Root().Name())

	return fmt.Errorf("chart %s: %w: %s: get them with `helm dependency build %s`", c.ChartFullPath(), ErrMissing, strings.Join(names, ", "), text.ShellWord(dir))
}

// lockedVersion returns the version of d in Chart.lock, or else its constraint.
func lockedVersion(c *chart.Chart, d *chart.Dependency) string {
	if c.Lock == nil {
		return d.Version
	}
	for _, locked := range c.Lock.Dependencies {
		if locked != nil && locked.Name == d.Name && chartutil.IsCompatibleRange(d.Version, locked.Version) {
			return locked.Version
		}
	}
	return d.Version
}

func satisfies(have *chart.Chart, d *chart.Dependency) bool {
	return have.Name() == d.Name && (d.Version == "" || chartutil.IsCompatibleRange(d.Version, have.Metadata.Version))
}
