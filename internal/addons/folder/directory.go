package folder

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/go-git/go-git/v5/plumbing/format/gitignore"
	"github.com/gobwas/glob"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

const (
	// maxEntries bounds the files and folders that one call of tree.walk visits.
	maxEntries = 10 * maxReads
	// skipMarker is the text that makes Argo CD skip a file that contains it.
	skipMarker = "+argocd:skip-file-rendering"
	// fluxIgnores are the YAML files that Flux leaves out of every source.
	fluxIgnores = ".github/ .circleci/ .travis.yml .gitlab-ci.yml appveyor.yml .drone.yml cloudbuild.yaml codeship-services.yml " +
		"codeship-steps.yml .goreleaser.yml .sops.yaml .flux.yaml"
)

var errJsonnet = errors.New("files in Jsonnet are not supported; commit their output")

// readDirectory reads the selected YAML and JSON files, as Argo CD does.
func readDirectory(t *tree, dir string, d *addons.Directory) (result Result, err error) {
	selected, err := pathFilter(dir, d)
	if err != nil {
		return result, err
	}
	err = t.walk(dir, func(name string, isDir bool) (descend bool, err error) {
		if isDir || !selected(name) || strings.HasPrefix(path.Base(name), argoSource) {
			return d.Recurse, nil
		}
		return false, result.read(t, name)
	})
	if err == nil && !d.Recurse && len(d.Include) == 0 {
		result.Ignored, err = ignoredBelow(t, dir)
	}
	return result, err
}

// read adds the objects in the named file to r. It skips a file that is not a manifest.
func (r *Result) read(t *tree, name string) error {
	if isJsonnet(name) {
		return fmt.Errorf("%s: %w, or list them in directory.exclude", name, errJsonnet)
	}
	if !isYAML(name) && path.Ext(name) != ".json" {
		return nil
	}
	data, err := t.file(name)
	if err != nil || bytes.Contains(data, []byte(skipMarker)) || t.configuresAddon(name, data) {
		return err
	}

	if err := RejectStandIns(name, data); err != nil {
		return err
	}
	objects, err := manifest.Parse(name, data)
	if err != nil && !bytes.Contains(data, []byte("apiVersion")) && !bytes.Contains(data, []byte("metadata")) {
		r.Warnings = append(r.Warnings, name+" is skipped because it is not a manifest; list it in directory.exclude")
		return nil
	}
	r.Objects = append(r.Objects, objects...)
	return err
}

func isJsonnet(name string) bool { return path.Ext(name) == ".jsonnet" }

// generatedResources lists the resources of the kustomization that Flux generates for dir: the
// YAML files at any depth, and the subfolders that have a kustomization.
func generatedResources(t *tree, dir string, d *addons.Directory) (resources []string, err error) {
	selected, err := pathFilter(dir, cmp.Or(d, &addons.Directory{}))
	if err != nil {
		return nil, err
	}
	err = t.walk(dir, func(name string, isDir bool) (descend bool, err error) {
		if ignored, err := t.sourceIgnores(name, isDir); ignored || err != nil {
			return false, err
		}
		if isDir {
			if names, err := t.list(name); !slices.ContainsFunc(names, isKustomization) {
				return true, err
			}
		}
		if (isDir || isYAML(name)) && selected(name) {
			resources = append(resources, "./"+strings.TrimPrefix(name, dir+"/"))
		}
		return false, nil
	})
	return slices.DeleteFunc(resources, func(name string) bool { return t.fileConfiguresAddon(path.Join(dir, name)) }), err
}

// sourceIgnores reports whether name is excluded by Flux's default patterns or by a .sourceignore file in one
// of its parent folders.
func (t *tree) sourceIgnores(name string, isDir bool) (bool, error) {
	var patterns []gitignore.Pattern
	for pattern := range strings.FieldsSeq(fluxIgnores) {
		patterns = append(patterns, gitignore.ParsePattern(pattern, nil))
	}
	parts := strings.Split(name, "/")
	for depth := range parts {
		data, err := t.peek(path.Join(path.Join(parts[:depth]...), ".sourceignore"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		for line := range strings.Lines(string(data)) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				patterns = append(patterns, gitignore.ParsePattern(line, parts[:depth]))
			}
		}
	}
	return gitignore.NewMatcher(patterns).Match(parts, isDir), nil
}

// pathFilter returns a function that applies d.Include and d.Exclude to the paths below dir.
func pathFilter(dir string, d *addons.Directory) (func(name string) bool, error) {
	var include, exclude []glob.Glob
	for i, pattern := range slices.Concat(d.Include, d.Exclude) {
		compiled, err := glob.Compile(pattern)
		switch {
		case err != nil:
			return nil, fmt.Errorf("directory: invalid pattern %q: %w", pattern, err)
		case i < len(d.Include):
			include = append(include, compiled)
		default:
			exclude = append(exclude, compiled)
		}
	}
	return func(name string) bool {
		matches := func(g glob.Glob) bool { return g.Match(strings.TrimPrefix(name, dir+"/")) }
		return (len(include) == 0 || slices.ContainsFunc(include, matches)) && !slices.ContainsFunc(exclude, matches)
	}, nil
}

// walk visits the entries below dir in name order. It does not follow links to folders.
func (t *tree) walk(dir string, visit func(name string, isDir bool) (descend bool, err error)) error {
	seen := 0
	return fs.WalkDir(t.files, dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		if entry.Name() == ".git" && entry.IsDir() {
			return fs.SkipDir
		}
		if seen++; seen > maxEntries {
			return fmt.Errorf("it has more than %d files and folders; split it", maxEntries)
		}
		descend, err := visit(name, entry.IsDir())
		if err == nil && entry.IsDir() && !descend {
			return fs.SkipDir
		}
		return cmp.Or(err, t.ctx.Err())
	})
}
