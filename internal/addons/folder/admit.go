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

	"example.com/fairlead/internal/addons/manifest"
)

// admit rejects unsupported features of a kustomization before kustomize can fetch or run them.
func (b *buildFS) admit(t *tree, name string, data []byte) error {
	if b.builds++; b.builds > maxBuilds {
		return fmt.Errorf("%s: the build has more than %d kustomizations", name, maxBuilds)
	}
	documents, err := manifest.Values(name, data)
	if err != nil {
		return err
	}
	if len(documents) > 1 {
		return fmt.Errorf("%s: it has %d documents, but kustomize would read only the first", name, len(documents))
	}
	in := inspector{fsys: b, tree: t, dir: path.Dir(name)}
	for _, document := range documents {
		if err := in.checkKustomization(document); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// inspector checks a kustomization whose paths are relative to dir.
type inspector struct {
	fsys *buildFS
	tree *tree
	dir  string
}

// chartFields are the fields that make kustomize run Helm. Field names are case-insensitive.
var chartFields = []string{"helmCharts", "helmChartInflationGenerator"}

var errChart = errors.New("this way of including a Helm chart is not supported: list it under helmCharts, or make it an add-on")

// pluginFields are the fields that name generators, transformers and validators.
var pluginFields = []string{"generators", "transformers", "validators"}

func (in inspector) checkKustomization(value any) error {
	fields, _ := value.(map[string]any)
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		content := fields[field]
		if isField(field, chartFields) {
			return fmt.Errorf("%s: %w", field, errChart)
		}
		if isField(field, pluginFields) {
			for _, entry := range stringsOf(content) {
				if err := in.checkPluginEntry(entry); err != nil {
					return fmt.Errorf("%s: %w", field, err)
				}
			}
		}
		in.fsys.customSchema = in.fsys.customSchema || strings.EqualFold(field, "openapi")
	}
	return in.checkPaths(value)
}

// pathFields hold paths, in kustomizations and plugin configurations.
var pathFields = []string{
	"resources", "bases", "components", "generators", "transformers", "validators", "crds", "configurations",
	"path", "paths", "patches", "patchesStrategicMerge", "files", "env", "envs", "targetFilePath",
}

// dataFields hold user data, whose keys must not be mistaken for pathFields.
var dataFields = []string{"annotations", "commonAnnotations", "labels", "commonLabels", "metadata", "literals"}

// checkPaths rejects remote paths and excessive YAML aliases anywhere in value.
func (in inspector) checkPaths(value any) error {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if err := in.checkField(name, value[name]); err != nil {
				return err
			}
		}
	case []any:
		for _, item := range value {
			if err := in.checkPaths(item); err != nil {
				return err
			}
		}
	case string:
		return in.fsys.checkAliases([]byte(value))
	}
	return nil
}

func (in inspector) checkField(name string, content any) error {
	if slices.Contains(dataFields, name) {
		return nil
	}
	if isField(name, pathFields) {
		for _, text := range stringsOf(content) {
			if _, file, keyed := strings.Cut(text, "="); keyed && strings.EqualFold(name, "files") {
				text = file
			}
			if err := in.requireLocal(text); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return in.checkPaths(content)
}

// remotePath matches the paths that kustomize treats as git repositories.
var remotePath = regexp.MustCompile(`(?i)^(git::|ssh://|https?://|file://|github\.com[/:]|[a-z][a-z0-9-]*@)`)

// requireLocal rejects:
//   - a remote path;
//   - an absolute path under /repository or /remote, the directories in which kustomize sees the build's files;
//   - a path that leaves the kustomization's repository, unless it points to content that was downloaded or
//     generated for this build (see buildFS.granted).
//
// Some fields hold either a path or inline content, such as a patch. If the argument has several lines, it may be
// inline content, so it does not have to be a valid path.
func (in inspector) requireLocal(name string) error {
	switch clean := path.Clean(name); {
	case isRemote(name):
		return fmt.Errorf("%s is not in the repository: remote resources are not fetched; commit a copy", name)
	case strings.HasPrefix(clean, mount+"/"), strings.HasPrefix(clean, remoteMount+"/"):
	case in.fsys.granted[path.Join(in.tree.mount, in.dir, name)], fs.ValidPath(path.Join(in.dir, name)):
		return nil
	case strings.Contains(name, "\n") && !strings.HasPrefix(path.Join(in.tree.mount, in.dir, name), mount+"/"):
		return nil
	}
	return fmt.Errorf("%s: %w", name, errOutside)
}

func isRemote(name string) bool { return remotePath.MatchString(name) || isURL(name) }

// isURL mirrors the check in kustomize's file loader.
func isURL(name string) bool {
	u, err := url.Parse(name)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https")
}

func isField(name string, fields []string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return strings.EqualFold(name, field) })
}

// stringsOf returns value as a slice if it is a string, or its string items if it is a list.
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
