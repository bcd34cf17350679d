package gitsync

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	pipeline "example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fileutil"
)

var errSymlink = errors.New("a symlink hides which files are read")

// contentOf identifies the files that an add-on renders. A folder may be broken, or need the network, as for helmCharts.
// It is then identified by all files that its build could read. One too many only causes a render, but one too few
// would leave a commit undeployed.
func contentOf(ctx context.Context, spec *addons.AddonSpec, files fs.FS) ([]byte, error) {
	content, err := pipeline.Content(ctx, spec, files)
	if err == nil || ctx.Err() != nil {
		return content, err
	}
	r := references{files: files, found: map[string]string{}, scanned: map[[2]string]bool{}, budget: fileutil.ConfigYAML.Budget()}
	from := spec.Source.Git
	for _, name := range append([]string{from.Path, from.Manifests}, spec.ValuesFiles...) {
		if name != "" {
			r.follow(".", name)
		}
	}
	overrides, _ := json.Marshal(spec.Kustomize) // the spec was decoded from JSON
	r.scan(cmp.Or(from.Manifests, from.Path), overrides)
	return fmt.Appendln(nil, r.found), r.err
}

// references collects the files in a folder, and those that its kustomizations and charts may name.
type references struct {
	files fs.FS
	// found holds the mode and object ID of each file, and "" for each folder.
	found map[string]string
	// scanned holds each file or text that was searched for paths, and the folder that those are relative to.
	scanned map[[2]string]bool
	// budget is shared, because a text stays decoded while those that it names are scanned.
	budget *fileutil.YAMLBudget
	err    error
}

// follow adds the file or folder that a text in dir names, if there is one.
func (r *references) follow(dir, text string) {
	name := path.Join(dir, text)
	for at := name; fs.ValidPath(at); at = path.Dir(at) {
		info, err := fs.Lstat(r.files, at)
		switch {
		case errors.Is(err, fs.ErrNotExist) && at != ".":
			continue
		case err != nil:
			r.err = err
		case at == name, info.Mode()&fs.ModeSymlink != 0:
			r.add(dir, at, info)
		}
		return
	}
}

// add records a file or folder. The paths in a plugin's configuration are relative to dir.
func (r *references) add(dir, name string, info fs.FileInfo) {
	switch _, known := r.found[name]; {
	case info.Mode()&fs.ModeSymlink != 0:
		r.err = errSymlink
	case info.IsDir() && !known:
		r.addFolder(name)
	case !info.IsDir():
		r.found[name] = fmt.Sprint(info.Mode(), info.Sys())
		r.scanFile(dir, name)
	}
}

func (r *references) addFolder(dir string) {
	r.found[dir] = ""
	entries, err := fs.ReadDir(r.files, dir)
	r.err = cmp.Or(r.err, err)
	for _, e := range entries {
		// Only a chart can read a document without naming it.
		if path.Ext(e.Name()) != ".md" || e.IsDir() || r.inChart(dir) {
			r.follow(dir, e.Name())
		}
	}
}

func (r *references) inChart(dir string) bool {
	_, err := fs.Lstat(r.files, path.Join(dir, "Chart.yaml"))
	return err == nil || dir != "." && r.inChart(path.Dir(dir))
}

func (r *references) scanFile(dir, name string) {
	if r.scanned[[2]string{dir, name}] {
		return
	}
	r.scanned[[2]string{dir, name}] = true
	text, err := fs.ReadFile(r.files, name)
	r.err = cmp.Or(r.err, err)
	switch base := path.Base(name); {
	case base == "Chart.yaml", base == "requirements.yaml", slices.Contains(konfig.RecognizedKustomizationFileNames(), base):
		r.scan(path.Dir(name), text)
	case bytes.Contains(text, []byte(konfig.BuiltinPluginApiVersion)):
		r.scan(dir, text)
	}
}

// scan takes every string in a YAML text for a path, so that it depends on no list of kustomize's fields.
func (r *references) scan(dir string, text []byte) {
	// A build cannot read the paths in invalid YAML either. It may read those in a text past the limit.
	documents, err := manifest.ValuesWithin(r.budget, dir, text)
	if errors.Is(err, fileutil.ErrYAMLLimit) {
		r.err = err
	}

	r.scanValue(dir, documents)
}

func (r *references) scanValue(dir string, value any) {
	switch v := value.(type) {
	case map[string]any:
		r.scanValue(dir, slices.Collect(maps.Values(v)))
	case []any:
		for _, item := range v {
			r.scanValue(dir, item)
		}
	case string:
		r.follow(dir, strings.TrimPrefix(v, "file://"))
		if _, file, keyed := strings.Cut(v, "="); keyed {
			r.follow(dir, file)
		}
		// A plugin's configuration may be inline.
		if strings.Contains(v, konfig.BuiltinPluginApiVersion) && !r.scanned[[2]string{dir, v}] {
			r.scanned[[2]string{dir, v}] = true
			r.scan(dir, []byte(v))
		}
	}
}
