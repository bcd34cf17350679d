package appset

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"strings"

	"github.com/gobwas/glob"
)

type gitGenerator struct {
	RepoURL         string            `json:"repoURL"`
	Directories     []pattern         `json:"directories"`
	Files           []pattern         `json:"files"`
	PathParamPrefix string            `json:"pathParamPrefix"`
	Values          map[string]string `json:"values"`
}

type pattern struct {
	Path    string `json:"path"`
	Exclude bool   `json:"exclude"`
}

func (e *expansion) git(g *gitGenerator) (all []params, _ error) {
	a, err := e.ask(question{Git: g})
	if err != nil {
		return nil, err
	}

	for _, name := range a.Paths {
		if len(g.Directories) > 0 {
			all = append(all, e.pathParams(g, name, ""))
			continue
		}

		found, err := e.fileParams(g, name)
		if err != nil {
			return nil, err
		}

		all = append(all, found...)
	}

	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = e.withValues(all[i], g.Values)
	}
	return all, err
}

// paths returns the directories that g selects, or its files if it has no patterns for directories.
func (g *gitGenerator) paths(files fs.FS) (all []string, err error) {
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case entry.IsDir() && !hidden(name) && selected(g.Directories, name, matchDirectory),
			!entry.IsDir() && len(g.Directories) == 0 && selected(g.Files, name, matchFile):
			all = append(all, name)
		}
		return nil
	})
	return all, err
}

func hidden(name string) bool { return strings.Contains("/"+name, "/.") }

// selected reports whether a pattern includes name and none excludes it.
func selected(patterns []pattern, name string, match func(pattern, name string) bool) (included bool) {
	for _, p := range patterns {
		if match(p.Path, name) {
			if p.Exclude {
				return false
			}
			included = true
		}
	}
	return included
}

func matchDirectory(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // Argo CD also treats a malformed pattern as no match
	return ok
}

// matchFile matches a pattern as Argo CD does by default. Argo CD uses git ls-files, where * also matches a slash.
func matchFile(pattern, name string) bool {
	g, err := glob.Compile(path.Clean(pattern))
	return err == nil && g.Match(name)
}

// fileParams reads a file that holds one parameter set or a list of them.
func (e *expansion) fileParams(g *gitGenerator, name string) ([]params, error) {
	file, err := e.ask(question{Git: g, File: name})
	if err != nil {
		return nil, err
	}
	one, err := fromYAML[params](string(file.Text))
	contents := []params{one}
	if err != nil {
		if contents, err = fromYAML[[]params](string(file.Text)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	for i, content := range contents {
		contents[i] = params{}
		maps.Copy(contents[i], e.forTemplate(content))
		maps.Copy(contents[i], e.pathParams(g, path.Dir(name), path.Base(name)))
	}
	return contents, nil
}

func (e *expansion) pathParams(g *gitGenerator, dir, file string) params {
	p := params{"basename": path.Base(dir), "basenameNormalized": normalize(path.Base(dir))}
	if file != "" {
		p["filename"], p["filenameNormalized"] = file, normalize(file)
	}
	segments := strings.Split(dir, "/")
	out := params{"path": p}
	if e.GoTemplate {
		p["path"], p["segments"] = dir, segments
	} else {
		out = e.forTemplate(out)
		out["path"] = dir
		for i, segment := range segments {
			out[fmt.Sprintf("path[%d]", i)] = segment
		}
	}
	if g.PathParamPrefix != "" {
		return e.forTemplate(params{g.PathParamPrefix: out})
	}
	return out
}
