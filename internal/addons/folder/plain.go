package folder

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
)

// Manifests in subfolders are not read, but ignoredBelow searches for them so that their folders can be reported
// as ignored. maxIgnored limits how many files and folders that search visits. At the limit, the search reports
// the folder that it is in, and stops.
const maxIgnored = 1_000

// readPlain reads a folder's top-level YAML files. Like kubectl, it includes names that start with . or _.
func readPlain(t *tree, dir string, names []string) (Result, error) {
	var result Result
	for _, name := range names {
		file := path.Join(dir, name)
		if strings.HasPrefix(name, argoSource) {
			continue
		}
		if !isYAML(name) {
			if mayBeManifest(name) && !t.isValuesFile(file) {
				result.Ignored = append(result.Ignored, file)
			}
			continue
		}
		objects, err := t.manifests(file)
		if err != nil {
			return Result{}, err
		}
		result.Objects = append(result.Objects, objects...)
	}
	below, err := ignoredBelow(t, dir)
	if err != nil {
		return Result{}, err
	}
	result.Ignored = append(result.Ignored, below...)
	return result, nil
}

func (t *tree) manifests(file string) ([]manifest.Object, error) {
	if _, info, err := t.resolve(file); err != nil || info.IsDir() {
		return nil, err
	}
	data, err := t.file(file)
	if err != nil || t.configuresAddon(file, data) {
		return nil, err
	}

	if err := RejectStandIns(file, data); err != nil {
		return nil, err
	}
	return manifest.Parse(file, data)
}

func isYAML(name string) bool {
	return path.Ext(name) == ".yaml" || path.Ext(name) == ".yml"
}

// mayBeManifest reports whether kubectl, Flux or Argo CD could read objects from the file.
func mayBeManifest(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json", ".jsonnet"}, strings.ToLower(path.Ext(name)))
}

// ignoredBelow returns the subfolders of dir that may hold manifests.
func ignoredBelow(t *tree, dir string) ([]string, error) {
	var ignored []string
	seen := 0
	err := fs.WalkDir(t.files, dir, func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, git.ErrSubmodule) {
			ignored = append(ignored, name)
			return fs.SkipDir
		}
		if err != nil || name == dir {
			return err
		}
		if entry.IsDir() && strings.HasPrefix(entry.Name(), ".git") {
			return fs.SkipDir // such as .github
		}
		if path.Dir(name) != dir {
			seen++
		}
		if folder := t.ignoredFolder(dir, name, entry, seen > maxIgnored); folder != "" && !slices.Contains(ignored, folder) {
			ignored = append(ignored, folder)
		}
		if seen > maxIgnored {
			return fs.SkipAll
		}
		return nil
	})
	return ignored, errors.Join(err, t.ctx.Err())
}

// ignoredFolder examines one entry below dir, and returns the folder to report as ignored, or "".
//   - If the entry may be a manifest, it returns the entry's parent folder, unless that is dir. It does the same
//     if `last` is true, which means that the search stops at this entry.
//   - Otherwise, if the entry is a symlink that may lead to a folder, it returns the symlink.
func (t *tree) ignoredFolder(dir, name string, entry fs.DirEntry, last bool) string {
	if parent := path.Dir(name); parent != dir && (last || !entry.IsDir() && mayBeManifest(name) && !t.isValuesFile(name)) {
		return parent
	}
	if entry.Type()&fs.ModeSymlink == 0 {
		return ""
	}
	if _, info, err := t.resolve(name); err == nil && info.IsDir() || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return name
	}
	return ""
}
