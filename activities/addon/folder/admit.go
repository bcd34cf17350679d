package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/manifest"
)

// admit rejects unsupported features of a kustomization before kustomize can fetch or run them.
func (d *disk) admit(t *tree, name string, data []byte) error {
	if d.builds++; d.builds > maxBuilds {
		return fmt.Errorf("%s: the build has more than %d kustomizations", name, maxBuilds)
	}
	documents, err := manifest.Values(name, data)
	if err != nil {
		return err
	}
	if len(documents) > 1 {
		return fmt.Errorf("%s: it has %d documents, but kustomize would read only the first", name, len(documents))
	}
	in := inspector{disk: d, tree: t, dir: path.Dir(name)}
	for _, document := range documents {
		if err := in.kustomization(document); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// inspector checks a kustomization whose paths are relative to dir.
type inspector struct {
	disk *disk
	tree *tree
	dir  string
}

// charts are the fields that make kustomize run Helm. Field names are case-insensitive.
var charts = []string{"helmCharts", "helmChartInflationGenerator"}

var errChart = errors.New("charts are not inflated in this form: list them under helmCharts, or make each an add-on")

// plugins are the fields that name generators and transformers.
var plugins = []string{"generators", "transformers", "validators"}

func (in inspector) kustomization(value any) error {
	fields, _ := value.(map[string]any)
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		content := fields[field]
		if isField(field, charts) {
			return fmt.Errorf("%s: %w", field, errChart)
		}
		if isField(field, plugins) {
			for _, entry := range stringsOf(content) {
				if err := in.pluginEntry(entry); err != nil {
					return fmt.Errorf("%s: %w", field, err)
				}
			}
		}
		in.disk.schema = in.disk.schema || strings.EqualFold(field, "openapi")
	}
	return in.paths(value)
}

// pathFields hold paths, in kustomizations and plugin configurations.
var pathFields = []string{
	"resources", "bases", "components", "generators", "transformers", "validators", "crds", "configurations",
	"path", "paths", "patches", "patchesStrategicMerge", "files", "env", "envs", "targetFilePath",
}

// dataFields hold user data, whose keys must not be mistaken for pathFields.
var dataFields = []string{"annotations", "commonAnnotations", "labels", "commonLabels", "metadata", "literals"}

// paths rejects remote paths and excessive YAML aliases anywhere in value.
func (in inspector) paths(value any) error {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if err := in.field(name, value[name]); err != nil {
				return err
			}
		}
	case []any:
		for _, item := range value {
			if err := in.paths(item); err != nil {
				return err
			}
		}
	case string:
		return in.disk.measure([]byte(value))
	}
	return nil
}

func (in inspector) field(name string, content any) error {
	if slices.Contains(dataFields, name) {
		return nil
	}
	if isField(name, pathFields) {
		for _, text := range stringsOf(content) {
			if _, file, keyed := strings.Cut(text, "="); keyed && strings.EqualFold(name, "files") {
				text = file
			}
			if err := in.local(text); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return in.paths(content)
}

// remote matches the paths that kustomize treats as git repositories.
var remote = regexp.MustCompile(`(?i)^(git::|ssh://|https?://|file://|github\.com[/:]|[a-z][a-z0-9-]*@)`)

// local rejects a path outside the kustomization's repository. A multi-line string is inline
// content.
func (in inspector) local(name string) error {
	switch clean := path.Clean(name); {
	case isRemote(name):
		return fmt.Errorf("%s is not in the repository: remote resources are not fetched; commit a copy", name)
	case strings.HasPrefix(clean, mount+"/"), strings.HasPrefix(clean, remoteMount+"/"):
	case in.disk.granted[path.Join(in.tree.mount, in.dir, name)], fs.ValidPath(path.Join(in.dir, name)):
		return nil
	case strings.Contains(name, "\n") && !strings.HasPrefix(path.Join(in.tree.mount, in.dir, name), mount+"/"):
		return nil
	}
	return fmt.Errorf("%s: %w", name, errOutside)
}

func isRemote(name string) bool { return remote.MatchString(name) || isURL(name) }

// isURL mirrors the check in kustomize's file loader.
func isURL(name string) bool {
	u, err := url.Parse(name)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https")
}

func isField(name string, fields []string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return strings.EqualFold(name, field) })
}

// stringsOf returns a string, or the strings of a list.
func stringsOf(value any) []string {
	var all []string
	switch value := value.(type) {
	case string:
		all = append(all, value)
	case []any:
		for _, item := range value {
			if text, ok := item.(string); ok {
				all = append(all, text)
			}
		}
	}
	return all
}
