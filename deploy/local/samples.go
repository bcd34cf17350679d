package local

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// This file, with samples_*.go, creates the chart repository, git repositories, catalog and Addon manifests that let
// `fairlead dev` demonstrate add-ons offline.

// SampleChartsPath is the URL path of the chart repository.
const SampleChartsPath = "/charts/"

// Samples generates the samples from Files into Dir.
type Samples struct {
	// Dir receives the charts, the git repositories, the catalog and the Addon manifests.
	Dir string
	// Files has the layout of deploy.Examples.
	Files fs.FS
	// URL is the base URL of the web server that serves the charts.
	URL string
}

// ChartsDir returns the directory to serve at SampleChartsPath.
func (s Samples) ChartsDir() string { return filepath.Join(s.Dir, "charts") }

// Write creates the samples. Existing git repositories are retained, with the user's commits.
func (s Samples) Write() error {
	if err := s.writeCharts(); err != nil {
		return fmt.Errorf("create the chart repository of the examples: %w", err)
	}
	repository := filepath.Join(s.Dir, "repository")
	if err := s.writeRepository(repository); err != nil {
		return fmt.Errorf("create the git repository of the examples in %s: %w", repository, err)
	}
	if err := s.writeGitOps(); err != nil {
		return fmt.Errorf("create the sample GitOps repository and catalog: %w", err)
	}
	for name, replace := range map[string][2]string{
		"addon-chart.yaml":  {"http://127.0.0.1:8085", s.URL},
		"addon-folder.yaml": {"/path/to/repository", repository},
	} {
		if err := s.writeAddon(name, replace[0], replace[1]); err != nil {
			return fmt.Errorf("create the example %s: %w", name, err)
		}
	}
	return nil
}

// writeAddon copies an example manifest, replacing placeholder with value.
func (s Samples) writeAddon(name, placeholder, value string) error {
	text, err := fs.ReadFile(s.Files, "examples/"+name)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.Dir, name), bytes.ReplaceAll(text, []byte(placeholder), []byte(value)), 0o600)
}
